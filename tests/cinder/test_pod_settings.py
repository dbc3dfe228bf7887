"""The blocks `jobs` and `verticalAutoscaling`, and the pull policy."""

import pytest
from tests.cinder.harness import BACKEND, CINDER, deployed, example
from tests.keystone.service import optional_apis

from moorage.cinder import SYSTEM
from moorage.cinder.offline import render
from moorage.openstack.external.kinds import VPA
from moorage.runtime.manifests.offline import lint

SCALED = {"updateMode": "Initial", "minReplicas": 1, "maxAllowed": {"cpu": 2}}


def linted(**spec):
    [cinder] = example("cinder/40-cinder.yaml")
    cinder["spec"] |= spec
    documents = [*example("cinder/10-secrets.yaml"), cinder, *example("cinder-backends/nfs.yaml")]
    return lint([("", 0, item) for item in documents], (), SYSTEM.admissions)


def rendered(*kinds, **spec):
    found = linted(**spec)
    children = [item for item in render(found.admitted, found.others).children if item["kind"] in kinds]
    assert children
    return children


def pods(*kinds, **spec):
    return [item["spec"].get("jobTemplate", item)["spec"]["template"]["spec"] for item in rendered(*kinds, **spec)]


def scaled(**changes):
    return {"deployment": {"verticalAutoscaling": SCALED | changes}}


def test_jobs_replace_or_clear_the_inherited_settings():
    inherited = {"nodeSelector": {"a": "b"}, "priorityClassName": "high", "tolerations": [{"operator": "Exists"}]}
    jobs = {"resources": {"limits": {"memory": "2Gi"}}, "nodeSelector": {}, "priorityClassName": "low"}
    for pod in pods("Job", "CronJob", scheduler={"deployment": inherited}, jobs=jobs):
        assert {name: pod.get(name) for name in inherited} == inherited | {
            "nodeSelector": None,
            "priorityClassName": "low",
        }
        assert all(
            item["resources"] == jobs["resources"] for item in (*pod.get("initContainers", ()), *pod["containers"])
        )


def test_the_pull_policy_reaches_every_container():
    image = {"repository": "moorage/cinder", "tag": "29.0.0", "pullPolicy": "Always"}
    for pod in pods("Deployment", "Job", "CronJob", image=image):
        assert {item["imagePullPolicy"] for item in (*pod.get("initContainers", ()), *pod["containers"])} == {"Always"}


def test_the_horizontal_autoscaler_gets_its_behavior():
    scaling = {"maxReplicas": 3, "targetCPUUtilization": 150, "behavior": {"scaleDown": {"selectPolicy": "Disabled"}}}
    [autoscaler] = rendered("HorizontalPodAutoscaler", autoscaling=scaling)
    assert autoscaler["spec"]["behavior"] == scaling["behavior"]


def test_a_vertical_autoscaler_controls_only_requests():
    [autoscaler] = rendered(VPA.kind, volume=scaled())
    policy = {"containerName": "*", "controlledResources": ["cpu", "memory"], "controlledValues": "RequestsOnly"}
    assert autoscaler["spec"] == {
        "targetRef": {"apiVersion": "apps/v1", "kind": "Deployment", "name": "cinder-volume-nfs-a"},
        "updatePolicy": {"updateMode": "Initial", "minReplicas": 1},
        "resourcePolicy": {"containerPolicies": [{**policy, "maxAllowed": {"cpu": 2}}]},
    }


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"api": scaled(), "autoscaling": {"maxReplicas": 3, "targetCPUUtilization": 80}}, "verticalAutoscaling"),
        ({"volume": scaled(minAllowed={"cpu": "3"})}, "maxAllowed[cpu]"),
        ({"volume": scaled(minAllowed={"gpu": "1"})}, "minAllowed"),
        ({"volume": scaled(minAllowed={"memory": "much"})}, "minAllowed[memory]"),
        ({"jobs": {"resources": {"requests": {"cpu": 2}, "limits": {"cpu": 1}}}}, "jobs.resources.requests[cpu]"),
        ({"jobs": {"nodeSelector": {"a b": "c"}}}, "jobs.nodeSelector"),
    ],
)
def test_bad_settings_are_refused(spec, path):
    [error] = [item for item in linted(**spec).findings if item.severity == "error"]
    assert error.path.endswith(path)


@pytest.mark.slow
async def test_vertical_autoscalers_follow_the_deployments(tmp_path):
    async with deployed(tmp_path) as harness:
        await harness.attach("nfs-a")
        await harness.edit(CINDER, "cinder", scheduler=scaled(), volume=scaled())
        await harness.drive()
        assert (await harness.condition(CINDER, "cinder", "VPAReady"))[:2] == ("False", "VPANotInstalled")
        await optional_apis.install(harness.client, [VPA])
        await harness.drive()
        assert await harness.names(VPA) == ["cinder-scheduler", "cinder-volume-nfs-a"]
        assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"
        await harness.client.delete(BACKEND, harness.key("nfs-a"))
        await harness.drive()
        assert await harness.names(VPA) == ["cinder-scheduler"]
        await harness.edit(CINDER, "cinder", scheduler=None)
        await harness.drive()
        assert await harness.names(VPA) == []
        assert "VPAReady" not in {
            item["type"] for item in (await harness.get(CINDER, "cinder"))["status"]["conditions"]
        }


def test_jobs_inherit_the_scheduler_resources_without_defaults():
    resources = {"limits": {"memory": "2Gi"}}
    for pod in pods("Job", "CronJob", scheduler={"deployment": {"resources": resources}}):
        assert pod["containers"][0]["resources"] == resources
        assert "imagePullPolicy" not in pod["containers"][0]


def test_only_volume_services_get_the_claim_for_image_conversion():
    declared = {"imageConversion": {"sizeGiB": 200, "storageClassName": "local"}}
    [(pod, volume)] = (
        (pod, volume)
        for pod in pods("Deployment", volume=declared)
        for volume in pod["volumes"]
        if "ephemeral" in volume
    )
    [service] = pod["containers"]
    claim = volume["ephemeral"]["volumeClaimTemplate"]["spec"]

    assert service["name"] == "cinder-volume"
    assert {"name": volume["name"], "mountPath": "/var/lib/cinder/conversion"} in service["volumeMounts"]
    assert (claim["resources"]["requests"]["storage"], claim["storageClassName"]) == ("200Gi", "local")


@pytest.mark.parametrize(
    ("section", "key", "value", "is_refused"),
    [
        ("DEFAULT", "image_conversion_dir", "/mnt/scratch", True),
        ("DEFAULT", "image_conversion_dir", "/tmp/../mnt", True),
        ("DEFAULT", "image_conversion_dir", "/var/lib/cinder2", True),
        ("oslo_concurrency", "lock_path", "/var/lock/cinder", True),
        ("DEFAULT", "image_conversion_dir", "$state_path/images", False),
        ("DEFAULT", "image_conversion_dir", "/tmp", False),
    ],
)
def test_directory_that_the_pods_cannot_write_is_refused(section, key, value, is_refused):
    errors = [item.path for item in linted(extraConfig={section: {key: value}}).findings if item.severity == "error"]

    assert errors == [f"spec.extraConfig[{section}][{key}]"] * is_refused


def test_stored_directory_only_draws_a_warning():
    [cinder] = example("cinder/40-cinder.yaml")
    cinder["spec"]["extraConfig"] = {"DEFAULT": {"image_conversion_dir": "/mnt/scratch"}}

    found = lint([("", 0, cinder)], [cinder], SYSTEM.admissions).findings

    assert [item.severity for item in found if "image_conversion_dir" in item.path] == ["warning"]


def test_claim_that_would_stay_unused_is_refused():
    found = linted(
        volume={"imageConversion": {"sizeGiB": 1}}, extraConfig={"DEFAULT": {"image_conversion_dir": "/tmp"}}
    )

    assert [item.path for item in found.findings if item.severity == "error"] == ["spec.volume.imageConversion"]
