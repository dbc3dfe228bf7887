"""The rules by which a resource owns a project, as a table. test_ownership.py runs them in the controller."""

import pytest
from tests.keystone.external.harness import REFERENCE
from tests.keystone.project.harness import entry, manifest

from moorage.core.reclaim import RECLAIM
from moorage.keystone.project.markers import Marker, Retention, marked_tags, marker_of
from moorage.keystone.project.ownership import (
    DEPLOYED,
    Claim,
    Claimant,
    TeamRole,
    claim_to,
    claimant_of,
    is_adopted,
    own_marker,
)
from moorage.keystone.types.project import KIND
from moorage.openstack.identity.projects import Project

OWNER = "moorage:project:openstack:optics"
STAFF = TeamRole("corp", "staff", "member")
OPS = TeamRole("corp", "ops", "member")
OURS = Marker(OWNER, "here", ("corp1",))
THEIRS = Marker(OWNER, "there", ("corp0",))
KEPT = OURS._replace(retention=Retention.ENABLED, team=frozenset({STAFF.digest, OPS.digest}))
KEPT_WITHOUT_GROUPS = KEPT._replace(team=frozenset())
RECORDED = {"projectID": "id", "installation": "here"}


def resource(status=(), *, is_deleted=False, reference=REFERENCE, **spec):
    obj = manifest(reference, **spec) | {"status": dict(status)}
    obj["metadata"] |= {"deletionTimestamp": "2000-01-01T00:00:00Z"} if is_deleted else {}
    return KIND.parse(obj)


def project(marker=None, name="optics"):
    """`marker` may also be the tags that release 0.9 wrote."""
    return Project("id", name, "domain", tags=tuple(marker.tags if isinstance(marker, Marker) else marker or ()))


def claim(found, given=None, **evidence):
    claimant = Claimant("here", ("corp1",), team=frozenset({STAFF}))._replace(**evidence)
    return claim_to(given or resource(), found, claimant)


def test_unmarked_project_is_owned_only_by_its_recorded_id():
    assert claim(project()) is Claim.UNOWNED
    assert claim(project(), resource({"projectID": "another"})) is Claim.UNOWNED
    assert claim(project(), resource(RECORDED)) is Claim.OWNED


def test_project_of_another_resource_is_never_owned():
    other = {"owner": "moorage:project:openstack:quantum"}

    assert claim(project(OURS._replace(**other)), resource(RECORDED)) is Claim.OTHER_RESOURCE
    assert claim(project(KEPT._replace(**other))) is Claim.KEPT


@pytest.mark.parametrize(
    ("marker", "evidence", "expected"),
    [
        pytest.param(OURS._replace(backends=()), {}, Claim.OWNED, id="same installation"),
        pytest.param(THEIRS, {}, Claim.OTHER_INSTALLATION, id="same names and groups"),
        pytest.param(THEIRS, {"backends": ("corp0",)}, Claim.OWNED, id="same backend"),
        pytest.param(THEIRS, {"reclaimed": {"corp0"}}, Claim.OWNED, id="reclaimed backend"),
        pytest.param(THEIRS, {"reclaimed": {"there"}}, Claim.OWNED, id="reclaimed installation"),
        pytest.param(THEIRS, {"reclaimed": {"third"}}, Claim.OTHER_INSTALLATION, id="reclaimed another"),
        pytest.param(THEIRS, {"installation": DEPLOYED}, Claim.OTHER_INSTALLATION, id="deployed"),
        pytest.param([OWNER], {}, Claim.OTHER_INSTALLATION, id="unknown installation"),
        pytest.param([OWNER], {"reclaimed": {"unknown"}}, Claim.OWNED, id="unknown, reclaimed"),
        pytest.param([OWNER], {"installation": DEPLOYED}, Claim.OWNED, id="unknown, deployed"),
    ],
)
def test_live_project_without_a_record_needs_its_installation_or_a_successor(marker, evidence, expected):
    assert claim(project(marker), **evidence) is expected


def test_project_of_an_unknown_installation_also_needs_the_declared_name():
    assert claim(project([OWNER], "physics"), reclaimed={"any"}) is Claim.OTHER_INSTALLATION
    assert claim(project([OWNER], "Optics"), reclaimed={"any"}) is Claim.OWNED


def test_record_outlasts_an_upgrade_and_a_new_uid_but_not_a_takeover():
    assert claim(project([OWNER]), resource({"projectID": "id"})) is Claim.OWNED
    assert claim(project(OURS), resource(RECORDED), installation="new", backends=()) is Claim.OWNED
    assert claim(project(THEIRS), resource(RECORDED)) is Claim.OTHER_INSTALLATION
    assert claim(project(OURS), resource(RECORDED | {"projectID": "x"}), installation="new", backends=()) is (
        Claim.OTHER_INSTALLATION
    )


@pytest.mark.parametrize(
    ("team", "expected"),
    [
        pytest.param({STAFF, OPS}, Claim.OWNED, id="same file"),
        pytest.param({STAFF._replace(holder="Staff")}, Claim.OWNED, id="fewer groups"),
        pytest.param({STAFF._replace(role="reader")}, Claim.OWNED, id="lower role"),
        pytest.param({STAFF._replace(role="manager")}, Claim.KEPT, id="higher role"),
        pytest.param({STAFF, STAFF._replace(holder="new")}, Claim.KEPT, id="further group"),
        pytest.param({STAFF._replace(domain="biology")}, Claim.KEPT, id="namesake in another domain"),
        pytest.param(set(), Claim.KEPT, id="no group"),
    ],
)
@pytest.mark.parametrize("installation", ["here", "there"])
def test_kept_project_returns_only_to_its_team(team, expected, installation):
    assert claim(project(KEPT._replace(installation=installation, backends=())), team=team) is expected


def test_group_of_a_missing_backend_identifies_no_team():
    unknown = STAFF._replace(domain="")

    assert claim(project(KEPT._replace(team={unknown.digest})), team={unknown}) is Claim.KEPT


def test_kept_project_without_groups_returns_only_to_its_installation():
    assert claim(project(KEPT_WITHOUT_GROUPS), team=()) is Claim.OWNED
    assert claim(project(KEPT_WITHOUT_GROUPS)) is Claim.KEPT
    assert claim(project(KEPT_WITHOUT_GROUPS), team=(), installation="there", backends=()) is Claim.KEPT
    assert claim(project([OWNER, "moorage:retained:enabled"]), team=(), installation=DEPLOYED) is Claim.KEPT


def test_deletion_continues_only_with_its_own_record():
    assert claim(project(KEPT), resource(is_deleted=True)) is Claim.KEPT
    assert claim(project(KEPT), resource({"projectID": "id"}, is_deleted=True)) is Claim.OWNED
    assert claim(project(KEPT), resource({"projectID": "id"}, is_deleted=True), installation="new", backends=()) is (
        Claim.KEPT
    )


@pytest.mark.parametrize(
    ("given", "found", "expected"),
    [
        pytest.param(resource(mode="Adopt"), None, True, id="to be adopted"),
        pytest.param(resource(), None, False, id="to be created"),
        pytest.param(resource(mode="Adopt"), project(), True, id="first adoption"),
        pytest.param(resource(mode="Adopt"), project(KEPT), False, id="created for a former team"),
        pytest.param(resource(RECORDED, mode="Adopt"), project(), False, id="created, without its tags"),
        pytest.param(resource(RECORDED | {"adopted": True}), project(), True, id="adopted, in mode Manage"),
        pytest.param(resource({"projectID": "lost"}, mode="Adopt"), project(), True, id="in place of a created one"),
    ],
)
def test_origin_outlasts_the_mode(given, found, expected):
    assert is_adopted(given, found) is expected


def stored(name, uid, reclaims="", **metadata):
    metadata |= {"name": name, "namespace": "openstack", "uid": uid, "annotations": {RECLAIM: reclaims}}
    return {"metadata": metadata, "spec": {"domain": {"name": f"{name}-domain"}}}


def test_evidence_comes_from_the_keystone_the_backends_and_the_record():
    member = {"backend": "gone", "domain": "former", "name": "ops", "id": "1", "roles": {}}
    groups = [entry(), entry("ops", backend="gone"), entry("guests", backend="typo")]
    given = resource({"applied": {"members": [member]}}, groups=groups)
    backends = [stored("corp", "c-1", "b-1, b-2"), stored("old", "a-1", "ignored", deletionTimestamp="now")]

    assert claimant_of(given, stored("cloud", "k-1", "k-0"), backends) == Claimant(
        "k1",
        ("a1", "c1"),
        frozenset({"k0", "b1", "b2"}),
        frozenset(
            TeamRole(*holder, "member") for holder in (("corp-domain", "staff"), ("former", "ops"), ("", "guests"))
        ),
    )
    assert claimant_of(resource(reference={"name": "keystone"}, groups=None), stored("keystone", "k"), [])[:3] == (
        DEPLOYED,
        (),
        set(),
    )


def test_marker_keeps_its_backends_while_there_is_none():
    assert own_marker(resource(), Claimant("here", ("corp1",)), THEIRS) == OURS
    assert own_marker(resource(), Claimant("here"), THEIRS).backends == ("corp0",)
    assert own_marker(resource(), Claimant("here"), None).backends == ()


def test_largest_marker_fits_into_keystones_tags():
    uid = "0" * 32
    backends = [stored(str(number), f"{number:032}") for number in range(10)]
    marker = own_marker(resource(), claimant_of(resource(), stored("cloud", uid), backends), None)
    marker = marker._replace(retention=Retention.DISABLED, team=frozenset(f"{number:08}" for number in range(1600)))

    tags = marked_tags(["billing", *KEPT.tags], marker)

    assert len(tags) <= 80
    assert max(map(len, tags)) <= 255
    assert (tags[0], marker_of(project(tags))) == ("billing", marker)


def test_damaged_tags_still_name_the_owner():
    damaged = project([OWNER, "moorage:retained:maybe", "moorage:team:abc"])

    assert marker_of(damaged) == Marker(OWNER, "unknown", team=frozenset({"abc"}))
