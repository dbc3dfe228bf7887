"""The sample finds the few people whom an edit affects among many. The directory is in memory."""

from contextlib import nullcontext
from functools import partial
from types import SimpleNamespace

import pytest
from ldap3 import BASE
from ldap3.operation.search import AND, MATCH_PRESENT, NOT, OR, parse_filter
from tests.keystone.backend.ldap_edits import options_edit
from tests.real.directory import CORP

from moorage.keystone.backend.clients.ldap import estimate
from moorage.openstack.scripts.access_change import Access, Person, change_of
from moorage.openstack.scripts.directory_sample import compare

PEOPLE = f"ou=people,{CORP}"
COMMON = {"group_tree_dn": f"ou=groups,{CORP}", "groups": [{"name": "staff"}]}
NO_GUEST = {"user_filter": "(employeeType=staff)"}
FLAG = {"user_enabled_attribute": "title"}
UNUSUAL = {60: {"employeetype": "guest"}, 61: {"title": "FALSE"}}


def _entries():
    for number in (99, *range(99)):
        usual = {"objectclass": "inetOrgPerson", "uid": f"u{number}", "sn": f"s{number}", "employeetype": "staff"}
        attributes = usual | {"title": "TRUE"} | UNUSUAL.get(number, {})
        yield f"uid=u{number},{PEOPLE}", {name: [value] for name, value in attributes.items()}

    members = [f"uid=u{number},{PEOPLE}" for number in range(40)]
    yield (
        f"cn=staff,ou=groups,{CORP}",
        {"objectclass": ["groupOfNames"], "cn": ["x"], "ou": ["staff"], "member": members},
    )


def _matches(node, entry):
    results = (_matches(child, entry) for child in node.elements)
    if node.tag in (AND, OR, NOT):
        return {AND: all, OR: any, NOT: lambda found: not all(found)}[node.tag](results)

    values = [value.lower().encode() for value in entry.get(node.assertion["attr"].lower(), ())]
    return bool(values) if node.tag == MATCH_PRESENT else node.assertion["value"].lower() in values


class Connection:
    result = {"result": 0}

    def __init__(self):
        self.entries = dict(_entries())
        self.sent = []

    def search(self, base, query, scope, _aliases, *, attributes, time_limit, size_limit):
        self.sent.append((query, time_limit))
        (node,) = parse_filter(query, None, False, False, None, False).elements

        in_scope = (dn for dn in self.entries if (dn == base if scope == BASE else dn.endswith(f",{base}")))
        found = [dn for dn in in_scope if _matches(node, self.entries[dn])]
        self.response = [self._entry(dn, attributes) for dn in found[:size_limit]]

    def _entry(self, dn, attributes):
        values = {name: [value.encode() for value in self.entries[dn].get(name, ())] for name in attributes}
        return {"type": "searchResEntry", "dn": dn, "raw_attributes": values}


@pytest.fixture
def searches(monkeypatch):
    connection = Connection()
    monkeypatch.setattr(estimate, "bound", lambda *_: nullcontext(connection))
    monkeypatch.setattr(estimate, "read_root_entry", lambda _: SimpleNamespace(product=None))
    return connection.sent


def samples_of(before, after):
    return estimate.estimate(SimpleNamespace(urls=["unused"]), options_edit(COMMON | before, COMMON | after))


NO_NAME = {"user_name_attribute": None}
EDITS = {
    "a lost filter": (NO_GUEST, {}, "", "gain a login ('u60')", True),
    "a lost flag": (FLAG, {}, "", "gain a login ('u61')", True),
    "a filter that admits everyone": (NO_GUEST, {"user_filter": "(objectClass=*)"}, "", "login ('u60')", False),
    "a lost filter that excluded nobody": ({"user_filter": "(title=*)"}, {}, "", "", False),
    "a first filter": ({}, NO_GUEST, "lose their login ('u60')", "", False),
    "a first flag": ({}, FLAG, "lose their login ('u61')", "", False),
    "a flag in place of a lost filter": (NO_GUEST, FLAG, "login ('u61')", "login ('u60')", True),
    "a lost name": ({}, NO_NAME, "26 of 26 sampled users must log in with another name", "", True),
    "a lost filter and a stated name": (NO_GUEST, {"user_name_attribute": "sn"}, "another name", "('s60')", True),
    "a first filter and a stated name": ({}, NO_GUEST | {"user_name_attribute": "sn"}, "26 of 27", "", False),
    "a group that becomes visible": ({"group_filter": "(ou=other)"}, {}, "", "membership of 'staff'", True),
}


@pytest.mark.parametrize(("before", "after", "losses", "gains", "is_mistake"), EDITS.values(), ids=EDITS)
def test_sample_has_the_affected_people(searches, before, after, losses, gains, is_mistake):
    change = change_of(samples_of(before, after), is_revert=False)

    assert (losses in change.losses, bool(change.losses)) == (True, bool(losses)), change
    assert (gains in change.gains, bool(change.gains)) == (True, bool(gains)), change
    assert change.is_mistake is is_mistake


@pytest.mark.parametrize(("groups", "remaining"), [(COMMON["groups"], "(uid=u25)"), ([], "(uid=u55)")])
def test_remaining_people_are_sought_if_the_whole_sample_is_excluded(searches, groups, remaining):
    samples = samples_of({"groups": groups}, {"groups": groups, "user_filter": remaining})

    assert samples.declared.people
    assert change_of(samples, is_revert=False).gains == ""


def test_remaining_member_is_sought_although_others_remain(searches):
    samples = samples_of({}, {"user_filter": "(|(uid=u25)(uid=u99))"})

    assert samples.declared.members == ["u25"]


def test_no_second_sample_is_taken_for_a_removal_that_leaves_people(searches):
    assert len(samples_of({"groups": []}, {"groups": []} | NO_GUEST).declared.people) == 24


def test_sample_of_another_server_replaces_todays():
    sought = estimate.sought_in(options_edit(COMMON, COMMON | {"url": "ldap://other.test"}))
    served = Access([], {name: Person(name, frozenset()) for name in ("u0", "missing")})

    samples = compare(sought, partial(estimate._Directory, Connection(), None, sought), served)

    assert (samples.today, [*samples.declared.people]) == (served, ["u0"])


@pytest.mark.parametrize(
    ("before", "after", "scans"),
    [({}, NO_GUEST, 1), (NO_GUEST, {}, 1), (NO_GUEST, FLAG, 2), ({}, NO_NAME, 0), ({"groups": []}, FLAG, 1)],
)
def test_server_scans_only_for_a_direction_that_is_possible(searches, before, after, scans):
    samples_of(before, after)

    assert len([query for query, seconds in searches if seconds]) == scans


def test_nobody_is_looked_up_twice_with_the_same_options(searches):
    samples_of({}, {"user_objectclass": "INETORGPERSON", "query_scope": "sub"})

    lookups = [query for query, _ in searches if query.startswith("(&(uid=u0)")]
    assert len(lookups) == 2
