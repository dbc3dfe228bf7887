"""The limits that the cloud's owner sets for teams."""

import pytest
from tests.keystone.external.harness import CLOUDS
from tests.keystone.plan.clouds import prerequisites
from tests.keystone.project.harness import errors, project

from moorage.app.offline.lint import lint_manifests
from moorage.core.edits import FORCE_ROLLOUT
from moorage.runtime.manifests.files import Manifest

pytestmark = pytest.mark.slow

SMALL = {"default": True, "quotas": {"compute": {"cores": 8}}}
LARGE = {"allowedProjects": ["optics"], "quotas": {"compute": {"cores": 64}}, "volumeTypes": ["nvme"]}


async def set_classes(teams, **classes):
    await teams.env.edit("cloud", CLOUDS, projects=None)
    await teams.env.edit("cloud", CLOUDS, projects={"quotaClasses": classes} if classes else None)
    await teams.env.settle()


def allowance(teams, name="optics"):
    types = {type_ for type_, id in teams.openstack.access if id == teams.project(name)["id"]}
    return teams.limit("compute", "cores", name), types


async def test_new_projects_get_their_classes_and_one_edit_changes_them_all(teams):
    await set_classes(teams, small=SMALL, large=LARGE)
    await teams.declare("a")
    await teams.declare("b")
    await teams.apply(quotaClass="large")
    assert [allowance(teams, name) for name in ("a", "b", "optics")] == [(8, set()), (8, set()), (64, {"nvme"})]

    await set_classes(teams, small=SMALL | {"quotas": {"compute": {"cores": 4}}}, large=LARGE)

    assert [allowance(teams, name)[0] for name in ("a", "b", "optics")] == [4, 4, 64]
    assert await teams.reason("a") == "AllReady"


@pytest.mark.parametrize(
    ("spec", "reason", "expected"),
    [
        ({"quotas": {"compute": {"cores": 4}}}, "AllReady", (4, set())),
        ({"quotas": {"compute": {"cores": 9}}}, "QuotaAboveClass", (8, set())),
        ({"quotas": {"compute": {"cores": -1}}}, "QuotaAboveClass", (8, set())),
        ({"volumeTypes": ["nvme"]}, "QuotaAboveClass", (8, set())),
        ({"quotaClass": "large", "volumeTypes": []}, "AllReady", (64, set())),
    ],
)
async def test_own_lines_only_lower_the_class(teams, spec, reason, expected):
    await set_classes(teams, small=SMALL, large=LARGE)

    await teams.apply(**spec)

    assert (await teams.reason(), allowance(teams)) == (reason, expected)


@pytest.mark.parametrize(
    ("written", "reason", "limit"), [(5, "AllReady", 5), (11, "QuotaAboveClass", 10), (-1, "QuotaAboveClass", 10)]
)
async def test_key_that_the_class_lacks_is_capped_by_the_default(teams, written, reason, limit):
    await set_classes(teams, small=SMALL)

    await teams.apply(quotas={"compute": {"instances": written}})

    assert (await teams.reason(), teams.limit("compute", "instances")) == (reason, limit)


@pytest.mark.parametrize("large", [None, LARGE | {"allowedProjects": ["other"]}])
async def test_removed_or_closed_class_leaves_the_limits(teams, large):
    await set_classes(teams, small=SMALL, large=LARGE)
    await teams.apply(quotaClass="large")

    await set_classes(teams, small=SMALL, **({"large": large} if large else {}))
    await teams.apply(quotaClass="large", quotas={"compute": {"cores": 1000}})
    assert (await teams.reason(), allowance(teams)) == ("QuotaClassRefused", (64, {"nvme"}))

    await teams.apply()
    assert (await teams.reason(), allowance(teams)) == ("AllReady", (8, set()))


async def test_removing_all_classes_raises_no_limit(teams):
    await set_classes(teams, small=SMALL)
    await teams.apply()

    await set_classes(teams)

    assert (await teams.reason(), allowance(teams)) == ("QuotaLineRemoved", (8, set()))


async def test_first_class_is_held_while_it_takes_away_and_one_force_covers_all(teams):
    await teams.apply("typed", quotas={"compute": {"cores": 8}}, volumeTypes=["nvme"])
    await teams.apply("modest", quotas={"compute": {"cores": 2}})
    await teams.apply()
    names = ("optics", "typed", "modest")

    await set_classes(teams, small=SMALL)
    assert [await teams.reason(name) for name in names] == ["QuotaClassTakesAway", "QuotaClassTakesAway", "AllReady"]
    assert [allowance(teams, name) for name in names] == [(20, set()), (8, {"nvme"}), (2, set())]

    revision = (await teams.stored())["status"]["heldChange"]["revision"]
    await teams.env.edit("cloud", CLOUDS, annotations={FORCE_ROLLOUT: revision})
    await teams.env.settle()
    assert [allowance(teams, name) for name in names] == [(8, set()), (8, set()), (2, set())]


async def test_revert_of_a_held_class_changes_nothing(teams):
    await teams.apply()
    teams.openstack.limits["compute", teams.project()["id"]]["cores"] = 500

    await set_classes(teams, small=SMALL)
    await set_classes(teams)

    assert (await teams.reason(), allowance(teams)) == ("AllReady", (500, set()))


async def test_first_class_waits_for_a_service_that_is_down(teams):
    await teams.apply()
    teams.env.cloud.fail("GET /compute", 503, times=-1)
    await set_classes(teams, small=SMALL)

    teams.env.cloud.failures.clear()
    await teams.env.settle()

    assert (await teams.reason(), allowance(teams)) == ("QuotaClassTakesAway", (20, set()))


def keystone(**classes):
    (found,) = (item for item in prerequisites("https://keystone.test/v3", "API") if item["kind"] == "ExternalKeystone")
    return found | {"spec": found["spec"] | {"projects": {"quotaClasses": classes}}}


@pytest.mark.parametrize(
    ("classes", "path"),
    [
        ({"large": LARGE}, "spec.projects.quotaClasses"),
        ({"a": SMALL, "b": SMALL}, "spec.projects.quotaClasses"),
        ({"a": SMALL | {"quotas": {"compute": {"core": 1}}}}, "spec.projects.quotaClasses[a].quotas.compute[core]"),
    ],
)
def test_refused_classes(classes, path):
    assert list(errors(keystone(**classes))) == [path]


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"quotaClass": "larg"}, "spec.quotaClass"),
        ({"quotaClass": "large"}, "spec.quotaClass"),
        ({"quotas": {"compute": {"cores": -1}}}, "spec.quotas.compute[cores]"),
        ({"volumeTypes": ["nvme"]}, "spec.volumeTypes[0]"),
    ],
)
def test_lint_refuses_what_exceeds_the_class(spec, path):
    objects = (keystone(small=SMALL, large=LARGE), project("lasers", **spec))

    findings = lint_manifests([Manifest("cloud.yaml", number, obj) for number, obj in enumerate(objects)], ()).findings

    assert [item.path for item in findings if item.rule == "Refused"] == [path]
