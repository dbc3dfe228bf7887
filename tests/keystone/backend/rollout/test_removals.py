"""During a hold, the accepted rules and roles lose what the edit removes, and gain nothing."""

import random
from dataclasses import replace

import pytest
from tests.keystone.backend.rules import (
    ANYONE,
    BY_MAIL,
    CLAIMED,
    EXT,
    MAIL,
    NEW,
    NO_LEAVER,
    OTHER,
    STAFF,
    SUB,
    USER,
    among,
    backend,
    held,
    member,
    outside,
    project,
    rule,
    team,
)
from tests.keystone.backend.snapshots import snapshot
from tests.keystone.external.federated import ISSUER, saml
from tests.keystone.roles import group

from moorage.core.outcome import Done
from moorage.keystone.backend.reconcile.plan import Failure, UpdateDomain
from moorage.keystone.backend.report import report
from moorage.keystone.backend.rollout.identity_gate import gate, with_replaced_conditions
from moorage.keystone.backend.rollout.removals import with_removals
from moorage.keystone.delivery.records.accepted import record, with_fields
from moorage.keystone.mapping.engine import login
from moorage.keystone.mapping.rules import keystone_rules
from moorage.keystone.types.backend import KIND, Status

WAITS = None


def served(before, after, **settings):
    return [item.to_wire() for item in with_removals(backend(before), backend(after, **settings)).spec.mappings]


OLD_ISSUER = among(ISSUER, claim="iss")
NEW_ISSUER = among(OTHER, claim="iss")

RULES = {
    # The accepted rules, the declared ones, and those in effect during the hold.
    "a removed value": ([team("g", "a", "b")], [team("g", "a")], [team("g", "a")]),
    "a removed and an added value": ([team("g", "a", "b")], [team("g", "a", "c")], [team("g", "a")]),
    "an added value": ([team("g", "a")], [team("g", "a", "c")], WAITS),
    "a rewritten list": ([team("g", "a", "b")], [team("g", "/a", "/b")], WAITS),
    "a replaced list beside one that stays": ([STAFF, EXT], [STAFF, team("ext", "new")], [STAFF]),
    "a deleted rule for a group whose other rule is wider": (
        [team("g", "a"), team("g", "b")],
        [team("g", "a", "c")],
        [team("g", "a")],
    ),
    "a renamed group with a longer list": ([ANYONE, team("g", "a")], [ANYONE, team("h", "a", "b")], WAITS),
    "a list that becomes patterns": ([team("g", "a", "b")], [rule(member("g"), among("a", "^b", regex=True))], WAITS),
    "an explicit regex: false": (
        [team("g", "a", "b")],
        [rule(member("g"), among("a", "c", regex=False))],
        [team("g", "a")],
    ),
    "a list for another claim": ([team("g", "a", "b")], [rule(member("g"), among("a", claim="roles"))], WAITS),
    "a rule that needs two teams": (
        [rule(member("g"), among("a"), among("b")), STAFF, EXT],
        [rule(member("g"), among("a"), among("b")), STAFF, NEW],
        [rule(member("g"), among("a"), among("b")), STAFF],
    ),
    "a split rule": ([team("g", "a", "b", "c")], [team("g", "a", "d"), team("g", "b")], [team("g", "a", "b")]),
    "another rule for the group that stays": (
        [team("g", "a", "b"), rule(member("g"), among("ann", claim="sub"))],
        [team("g", "a", "c"), rule(member("g"), among("ann", claim="sub"))],
        [team("g", "a"), rule(member("g"), among("ann", claim="sub"))],
    ),
    "a group before the user": (
        [rule([member("g"), USER], SUB, among("a", "b"))],
        [rule([member("g"), USER], SUB, among("a", "c")), rule([member("h"), USER], SUB, among("b"))],
        [rule([member("g"), USER], SUB, among("a"))],
    ),
    "a group whose name is a placeholder now": ([STAFF, EXT], [STAFF, rule(member("{0}"), SUB)], WAITS),
    "projects from a claim that hide others": (
        [rule(project("web"), SUB), rule({"projectsJSON": "{0}"}, SUB, among("a", "b")), team("g", "a", "b")],
        [rule(project("web"), SUB), rule({"projectsJSON": "{0}"}, SUB, among("a", "c")), team("g", "a", "c")],
        [rule(project("web"), SUB), rule({"projectsJSON": "{0}"}, SUB, among("a", "b")), team("g", "a")],
    ),
    "a second rule for everyone": ([team("g", "a", "b")], [team("g", "a"), rule(member("g"), SUB)], WAITS),
    "a removed and an added exclusion": (
        [rule(USER, SUB, outside("a"))],
        [rule(USER, SUB, outside("b"))],
        [rule(USER, SUB, outside("a"), outside("b"))],
    ),
    "an exclusion beside an added value": (
        [ANYONE, team("g", "a")],
        [ANYONE, rule(member("g"), among("a", "b"), NO_LEAVER)],
        [ANYONE, rule(member("g"), among("a"), NO_LEAVER)],
    ),
    "an exclusion that stays": (
        [rule(member("g"), among("a", "b"), NO_LEAVER)],
        [rule(member("g"), among("a", "c"), NO_LEAVER)],
        [rule(member("g"), among("a"), NO_LEAVER)],
    ),
    "an exclusion in one of two replacements": (
        [ANYONE, team("g", "a")],
        [ANYONE, rule(member("g"), among("a"), NO_LEAVER), team("g", "a", "b")],
        WAITS,
    ),
    "an exclusion beside a rule for other users": (
        [ANYONE, team("g", "a")],
        [ANYONE, team("g", "b"), rule(member("g"), among("a"), NO_LEAVER)],
        [ANYONE, rule(member("g"), among("a"), NO_LEAVER)],
    ),
    "an excluding pattern": ([team("g", "a")], [rule(member("g"), among("a", "b"), outside("^a", regex=True))], WAITS),
    "an exclusion by a new claim": ([team("g", "a")], [rule(member("g"), among("a"), NO_LEAVER)], WAITS),
    "a deleted and an added rule": ([ANYONE, STAFF, EXT], [ANYONE, STAFF, NEW], [ANYONE, STAFF]),
    "a deleted and an added rule that name the user": (
        [rule([USER, member(name)], SUB, among(name)) for name in ("staff", "ext")],
        [rule([USER, member(name)], SUB, among(name)) for name in ("staff", "new")],
        [rule([USER, member("staff")], SUB, among("staff"))],
    ),
    "a deleted rule with a group's ID": (
        [STAFF, rule({"group": {"id": "1"}}, among("a", "b")), rule({"groupIds": "2"}, among("ext"))],
        [STAFF, rule({"group": {"id": "1"}}, among("a", "c")), NEW],
        [STAFF, rule({"group": {"id": "1"}}, among("a"))],
    ),
    "a replacement of every grant": ([ANYONE, STAFF], [ANYONE, NEW], WAITS),
    "a replacement of every list": ([rule(member("all"), SUB), STAFF], [rule(member("all"), SUB), NEW], WAITS),
    "a deleted rule beside a wider one": ([STAFF, EXT], [team("staff", "staff", "new")], [STAFF]),
    "a replacement of every grant behind a gate": (
        [rule(USER, SUB, among("staff")), STAFF],
        [rule(USER, SUB, among("staff")), NEW],
        WAITS,
    ),
    "a renamed group": ([STAFF, EXT], [STAFF, team("partners", "ext")], WAITS),
    "groups that come from a claim now": ([STAFF, EXT], [STAFF, rule(CLAIMED, {"type": "groups"})], WAITS),
    "groups that came from a claim": ([STAFF, rule(CLAIMED, {"type": "groups"})], [STAFF, NEW], WAITS),
    "projects that come from a claim now": ([STAFF, EXT], [STAFF, rule({"projectsJSON": "{0}"}, SUB)], WAITS),
    "another role on a project": (
        [STAFF, rule(project("web"), among("a", "b"))],
        [STAFF, rule(project("web", "admin"), among("a", "c"))],
        [STAFF, rule(project("web"), among("a"))],
    ),
    "projects that a rule hides": (
        [rule(project("web", "admin"), SUB), rule(project("web"), among("a", "b")), team("g", "a", "b")],
        [rule(project("web", "admin"), SUB), rule(project("web"), among("a", "c")), team("g", "a", "c")],
        [rule(project("web", "admin"), SUB), rule(project("web"), among("a", "b")), team("g", "a")],
    ),
    "new IDs and a removed value": (
        [rule(USER, SUB, among("a", "b"))],
        [rule(USER, MAIL, among("a"))],
        [rule(USER, SUB, among("a"))],
    ),
    "new IDs and a deleted rule": ([ANYONE, STAFF, EXT], [BY_MAIL, STAFF], [ANYONE, STAFF]),
    "a deletion that would end the hold for new IDs": (
        [rule([USER, member("staff")], SUB, among("staff")), rule([USER, member("ext")], SUB, among("ext"))],
        [rule([USER, member("staff")], SUB, among("staff")), rule([USER, member("new")], MAIL)],
        WAITS,
    ),
    "a user who would match another rule": (
        [rule(USER, SUB, among("a", "b")), BY_MAIL],
        [rule(USER, SUB, among("a", "c")), BY_MAIL],
        WAITS,
    ),
    "a user who would keep a group without an ID": (
        [rule(USER, SUB, among("a", "b")), team("g", "b"), team("h", "a", "b")],
        [rule(USER, SUB, among("a", "c")), team("g", "b"), team("h", "a")],
        [rule(USER, SUB, among("a", "b")), team("g", "b"), team("h", "a")],
    ),
    "a deleted user beside a group": (
        [rule([USER, member("ext")], SUB, among("ext")), rule([USER, member("g")], SUB, among("a")), STAFF],
        [rule([USER, member("g")], SUB, among("a")), STAFF, NEW],
        WAITS,
    ),
    "a value that every rule loses": (
        [rule(USER, SUB, among("a", "b")), team("g", "a"), EXT | {"remote": [among("b")]}],
        [rule(USER, SUB, among("a", "c")), team("g", "a", "c")],
        [rule(USER, SUB, among("a")), team("g", "a")],
    ),
}


@pytest.mark.parametrize("settings", [{}, {"issuer": OTHER}], ids=["same provider", "another provider"])
@pytest.mark.parametrize(("before", "after", "expected"), RULES.values(), ids=RULES)
def test_rules_with(before, after, expected, settings):
    assert served(before, after, **settings) == (expected or before)


@pytest.mark.parametrize(
    ("before", "after"),
    [
        ([rule(USER, SUB, among(ISSUER, OTHER, claim="iss"))], [rule(USER, SUB, NEW_ISSUER)]),
        ([rule(USER, SUB, OLD_ISSUER), rule(USER, SUB, NEW_ISSUER)], [rule(USER, SUB, NEW_ISSUER)]),
        ([rule(USER, SUB, among("keystone", "next", claim="aud"))], [rule(USER, SUB, among("next", claim="aud"))]),
        ([rule(USER, SUB, MAIL)], [rule(USER, SUB, MAIL, among("@other", claim="mail", regex=True))]),
    ],
    ids=["the issuer", "the issuer's rule", "the client", "a new condition"],
)
def test_narrower_rules_for_another_provider_wait(before, after):
    assert served(before, after, issuer=OTHER, clientID="next") == before


def test_new_condition_applies_for_the_same_provider():
    after = [rule(USER, SUB, among("ann", claim="sub"))]

    assert served([ANYONE], after) == after


def test_removal_applies_beside_a_new_issuer_in_the_rules():
    before = [rule(USER, SUB, OLD_ISSUER, among("a", "b"))]
    after = [rule(USER, SUB, NEW_ISSUER, among("a"))]

    assert served(before, after, issuer=OTHER) == [rule(USER, SUB, OLD_ISSUER, among("a"))]


def test_saml_rules_are_narrowed_too():
    accepted, declared = (
        with_fields(KIND.parse(saml()), mappings=backend([team("g", "a", other)]).spec.mappings) for other in "bc"
    )

    assert with_removals(accepted, declared).spec.mappings == backend([team("g", "a")]).spec.mappings


def test_rules_wait_while_the_provider_is_missing():
    accepted = backend([STAFF, EXT])

    assert with_removals(accepted, with_fields(backend([STAFF]), oidc=None)) == accepted
    assert with_removals(with_fields(accepted, oidc=None), backend([STAFF])).spec.mappings == accepted.spec.mappings


def test_no_rule_returns_during_a_hold():
    assert with_removals(backend([STAFF]), backend(None)).spec.mappings is None
    assert with_removals(backend(None), backend([STAFF])).spec.mappings is None


JWT = {"enabled": True, "audiences": ["kept", "old"], "clientIDs": ["cli"], "maxTokenAgeSeconds": 600}
ON = {"enabled": True}


@pytest.mark.parametrize(
    ("before", "after", "expected"),
    [
        ({"oauth2JWT": JWT}, {"oauth2JWT": JWT | {"audiences": ["kept", "new"]}}, JWT | {"audiences": ["kept"]}),
        ({"oauth2JWT": JWT}, {"oauth2JWT": ON}, ON | {"maxTokenAgeSeconds": 600}),
        ({"oauth2JWT": JWT}, {}, None),
        ({}, {"oauth2JWT": JWT}, None),
        ({"oauth2Introspection": ON}, {"oauth2JWT": JWT}, ON),
    ],
    ids=["an audience", "all recipients", "all tokens", "no token yet", "a limit that introspection lacks"],
)
def test_bearer_tokens_with(before, after, expected):
    bearer = with_removals(backend([ANYONE], **before), backend([ANYONE], **after)).spec.oidc.bearer

    assert (bearer and bearer.to_wire()) == expected


def test_tokens_and_sessions_stay_unless_the_edit_limits_them():
    accepted = backend([ANYONE], oauth2JWT=JWT)
    stated_default = backend([ANYONE], oauth2JWT=JWT, sessionSeconds=accepted.spec.oidc.session_lifetime)

    assert with_removals(accepted, stated_default) == accepted
    assert with_removals(accepted, with_fields(accepted, oidc=None)) == accepted


OPS = group("ops", "member")
GUESTS = group("guests", "reader")
ON_SYSTEM = {"extraRoleAssignments": [{"role": "admin", "system": True}]}
ROLES = {
    "a removed group": ([OPS, GUESTS], [OPS], [OPS, {"name": "guests"}]),
    "no group left": ([OPS], None, [{"name": "ops"}]),
    "a removed and an added group": ([OPS, GUESTS], [OPS, group("new", "admin")], [OPS, {"name": "guests"}]),
    "a removed extra role": ([OPS | ON_SYSTEM], [OPS, GUESTS], [OPS]),
    "an extra role that stays": ([OPS | ON_SYSTEM, GUESTS], [OPS | ON_SYSTEM], [OPS | ON_SYSTEM, {"name": "guests"}]),
    "a group without roles": ([OPS, {"name": "none"}], None, [{"name": "ops"}, {"name": "none"}]),
    "a renamed group": ([OPS, GUESTS], [OPS, group("visitors", "reader")], WAITS),
    "a misspelt role": ([OPS, GUESTS], [OPS, group("guests", "raeder")], WAITS),
    "a replacement of every role": ([OPS], [GUESTS], WAITS),
}


@pytest.mark.parametrize(("before", "after", "expected"), ROLES.values(), ids=ROLES)
def test_roles_with(before, after, expected):
    groups = with_removals(backend([ANYONE], before), backend([ANYONE], after)).spec.groups

    assert [item.to_wire() for item in groups] == (expected or before)


@pytest.mark.parametrize(
    ("is_held", "has_record", "facts", "records"),
    [
        (True, True, {}, True),
        (True, True, {"objects": None}, False),
        (True, True, {"failure": Failure(UpdateDomain("1", {}), "no response", False)}, False),
        (True, True, {"deployment_fault": "the mapping differs"}, False),
        (True, False, {"objects": None}, True),
        (False, True, {"objects": None}, True),
    ],
)
def test_record_waits_until_keystone_has_the_removal(is_held, has_record, facts, records):
    ready = snapshot({"type": "OIDC"})
    status = ready.declared.status.model_copy(update={"accepted": record(ready.declared) if has_record else None})
    declared = ready.declared.model_copy(update={"status": status})
    in_effect = with_fields(declared, groups=None) if is_held else declared

    state = replace(ready, declared=declared, in_effect=in_effect, **facts)

    assert ("accepted" in report(state, Done()).status) is records


# --- Random edits, judged by the offline mapping engine

TEAMS = "abcd"
PEOPLE = [
    {"iss": ISSUER, "sub": sub, "mail": f"{sub}@mail", "REMOTE_USER": f"{sub}@remote", "groups": ";".join(teams)}
    for sub in ("ann", "leaver")
    for teams in ("a", "b", "c", "d", "ab", "ac", "bd", "cd", "abcd", "x")
]
GRANTS = [[], [member("g")], [member("h")], [member("i")], [project("web")], [project("web", "admin")]]


def some_teams(draw):
    return draw.sample(TEAMS, draw.randint(1, 3))


def random_rule(draw):
    conditions = [among(*some_teams(draw)), outside(draw.choice(TEAMS)), NO_LEAVER, OLD_ISSUER]
    remote = [item for item, chance in zip(conditions, (0.8, 0.2, 0.1, 0.2), strict=True) if draw.random() < chance]

    grants = draw.choice(GRANTS)
    users = [USER] if not grants or draw.random() < 0.5 else []
    return rule([*users, *grants], draw.choice([SUB] * 5 + [MAIL]), *remote)


def edited(draw, rules):
    rules = list(rules)
    for _ in range(draw.randint(1, 3)):
        position = draw.randrange(len(rules))
        old = rules[position]
        other_lists = [among(*some_teams(draw)) if item["type"] == "groups" else item for item in old["remote"]]
        choices = [
            [],
            [old, random_rule(draw)],
            [random_rule(draw)],
            [old | {"remote": other_lists}],
            [old | {"remote": other_lists}],
            [old | {"remote": [*old["remote"], draw.choice([NO_LEAVER, outside(draw.choice(TEAMS))])]}],
            [old | {"remote": [MAIL, *old["remote"][1:]]}],
        ]
        rules[position : position + 1] = draw.choice(choices)
        rules = rules or [random_rule(draw)]
    return rules


def logins(item):
    """Return the ID and the grants of each person who can log in."""
    found = {}
    for index, claims in enumerate(PEOPLE):
        mapped = login(keystone_rules(item.spec.mappings), claims)
        if not mapped.failure:
            grants = {repr(grant) for grant in (*mapped.group_names, *mapped.projects)}
            found[index] = mapped.user.get("id", claims["REMOTE_USER"]), grants
    return found


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.sample(1)
def test_random_edit_adds_no_access_and_changes_no_id(seed):
    draw = random.Random(seed)
    intersections = 0

    for _ in range(200):
        rules = [random_rule(draw) for _ in range(draw.randint(1, 4))]
        accepted = backend(rules)
        declared = held(accepted, backend(edited(draw, rules), protocolID="renamed"))
        gated = gate(declared)
        result = gated.backend

        # An edit that only removes access applies as declared, and is as free to change IDs as without a hold.
        is_as_declared = result.spec.mappings == declared.spec.mappings
        intersections += not is_as_declared and result.spec.mappings != accepted.spec.mappings

        before = logins(accepted)
        for person, (user, grants) in logins(result).items():
            assert grants <= before[person][1]
            assert user == before[person][0] or is_as_declared

        assert gate(result).backend == result
        status = Status(accepted=with_replaced_conditions(record(result), result, declared))
        fields = set(gate(declared.model_copy(update={"status": status})).held.fields)

        # Once a rule is deleted because nobody matches both versions, its replacement is a new rule and omits nothing.
        assert {path for path in gated.held.fields if not path.endswith(".remote")} <= fields <= set(gated.held.fields)

    assert intersections >= 10


def translated(rules, draw):
    """Rewrite rules for a provider that has other names for the teams, and perhaps for the local groups."""
    suffix = draw.choice(["", "-new"])

    def entry(item):
        lists = {name: [f"/{value}" for value in item[name]] for name in ("anyOneOf", "notAnyOf") if name in item}
        return NEW_ISSUER if item == OLD_ISSUER else item | lists

    def local(item):
        return member(item["group"]["name"] + suffix) if "group" in item else item

    return [rule([*map(local, item["local"])], *map(entry, item["remote"])) for item in rules]


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(3))
@pytest.mark.sample(1)
def test_random_rules_for_another_provider_lock_nobody_out(seed):
    draw = random.Random(seed)

    for _ in range(200):
        rules = [random_rule(draw) for _ in range(draw.randint(1, 4))]
        accepted = backend(rules)

        result = with_removals(accepted, backend(translated(rules, draw), issuer=OTHER))

        assert logins(result) == logins(accepted)
