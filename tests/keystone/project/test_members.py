"""What becomes of each role that a project's file has given, as a table. test_removals.py runs whole removals."""

import pytest
from tests.keystone.external.harness import REFERENCE
from tests.keystone.project.harness import entry, manifest

from moorage.core.timestamps import utc_now
from moorage.keystone.project.members import MemberRole, Standing, members_after, tracked_roles
from moorage.keystone.types.project import KIND

ROLE = MemberRole("corp", "corp", "staff", "g1", "member", "r1")
MEMBERS = [{"backend": "corp", "domain": "corp", "name": "staff", "id": "g1", "roles": {"member": "r1"}}]
ON_OPTICS = {"role": "member", "project": {"name": "optics"}}


def backend(*, group_id="g1", project="p1", domain="corp", is_deleted=False, **declared):
    """A backend that has recorded the role of staff, and declares the assignments of `declared`."""
    grants = [{"role": "member", "roleID": "r1", "projectID": project}]
    spec = {
        "keystoneRef": REFERENCE,
        "type": "LDAP",
        "domain": {"name": domain},
        "groups": [{"name": "staff", **declared}],
    }
    return {
        "metadata": {"deletionTimestamp": "now"} if is_deleted else {},
        "spec": spec,
        "status": {
            "applied": {"groups": [{"name": "empty", "id": "g0"}, {"name": "staff", "id": group_id, "grants": grants}]}
        },
    }


def tracked(groups, backends, project="p1", /, **applied):
    resource = KIND.parse(manifest(REFERENCE, groups=groups) | {"status": {"projectID": project, "applied": applied}})
    return tracked_roles(resource, resource.spec.groups, backends, utc_now())


def standings(*given, **applied):
    return {item.role: item.standing for item in tracked(*given, **applied)}


@pytest.mark.parametrize(
    ("groups", "backends", "expected"),
    [
        pytest.param([entry()], {"corp": backend()}, Standing.DECLARED, id="declared"),
        pytest.param([entry("Staff", "Member")], {"corp": backend()}, Standing.DECLARED, id="spelt otherwise"),
        pytest.param([entry()], {}, Standing.DECLARED, id="only the backend is gone"),
        pytest.param([], {"corp": backend()}, Standing.ENDING, id="removed"),
        pytest.param([], {"corp": backend(project="p2")}, Standing.UNTRACKED, id="no longer recorded"),
        pytest.param([], {"corp": backend(is_deleted=True)}, Standing.UNTRACKED, id="backend is being released"),
        pytest.param([], {}, Standing.UNTRACKED, id="backend is gone"),
        pytest.param([entry(backend="new")], {"new": backend(project="p2")}, Standing.DECLARED, id="moving"),
        pytest.param(
            [entry(backend="new")],
            {"new": backend(project="p2", domain="other")},
            Standing.UNTRACKED,
            id="other domain",
        ),
    ],
)
def test_standing_of_a_recorded_role(groups, backends, expected):
    assert standings(groups, backends, members=MEMBERS) == {ROLE: expected}


@pytest.mark.parametrize(
    ("declared", "is_declared"),
    [
        ({"roleAssignments": [{"role": "member", "domain": True}, ON_OPTICS]}, True),
        ({"roleAssignments": [{"role": "Member", "project": {"name": "OPTICS", "domainName": "Corp"}}]}, True),
        ({"roleAssignments": [ON_OPTICS | {"role": "reader"}]}, False),
        ({"roleAssignments": [{"role": "member", "project": {"name": "optics", "domainName": "other"}}]}, False),
        ({"extraRoleAssignments": [ON_OPTICS | {"inherited": True}]}, False),
        ({"extraRoleAssignments": [ON_OPTICS | {"roleDomain": "corp"}]}, False),
        ({"roleAssignments": [ON_OPTICS], "is_deleted": True}, False),
    ],
)
def test_removed_role_stays_only_for_the_same_assignment_in_a_backend(declared, is_declared):
    (found,) = tracked([], {"corp": backend(**declared)}, members=MEMBERS)

    assert (found.standing is Standing.DECLARED_BY_BACKEND) == is_declared
    assert found.line.startswith("spec.groups[0].") == is_declared


def test_only_a_role_that_the_file_gave_and_a_backend_recorded_is_tracked():
    assert standings([entry()], {"corp": backend()}) == {ROLE: Standing.DECLARED}
    assert standings([], {"corp": backend()}, groups=[entry()]) == {ROLE: Standing.ENDING}

    assert standings([], {"corp": backend()}) == {}
    assert standings([entry()], {"corp": backend() | {"status": {}}}) == {}
    assert standings([entry()], {"corp": backend(group_id=None)}) == {}
    assert standings([entry()], {"corp": backend(project=None)}, None) == {}


def test_role_of_a_group_whose_name_leads_to_another_id_ends():
    found = standings([entry()], {"corp": backend(group_id="g2")}, members=MEMBERS)

    assert found == {ROLE: Standing.UNTRACKED, ROLE._replace(group_id="g2"): Standing.DECLARED}


def test_role_that_has_moved_to_another_backend_is_tracked_there():
    members = [*MEMBERS, MEMBERS[0] | {"backend": "zoo", "name": "ops", "id": "g9"}]

    found = standings([entry(backend="new")], {"new": backend()}, members=members)

    assert [(role.backend, standing) for role, standing in found.items()] == [
        ("new", Standing.DECLARED),
        ("zoo", Standing.UNTRACKED),
    ]


def test_role_is_revoked_on_the_project():
    assert ROLE.grant_on("p1").path == "/projects/p1/groups/g1/roles/r1"


def test_record_has_each_group_once():
    members = [MEMBERS[0] | {"roles": {"member": "r1", "reader": "r2"}}, MEMBERS[0] | {"id": "g2"}]

    assert [member.to_wire() for member in members_after(tracked([], {}, members=members))] == members
