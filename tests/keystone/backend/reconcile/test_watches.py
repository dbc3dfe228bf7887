"""Only relevant changes to a Keystone or its Deployments enqueue a backend."""

import copy
from collections.abc import Callable

import pytest

from moorage.core.meta import JsonObject
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.kube.resources import DEPLOYMENTS

RELEVANT = {watch.resource: watch.relevant for watch in CONTROLLER.watches}
COUNTS = {"observedGeneration": 2, "replicas": 3, "updatedReplicas": 1, "readyReplicas": 2}
ROLLING: JsonObject = {
    "metadata": {"name": "keystone", "namespace": "openstack", "generation": 2},
    "spec": {"replicas": 2, "template": {"spec": {"volumes": [{"name": "domains", "secret": {"secretName": "a"}}]}}},
    "status": COUNTS,
}
DECLARED: JsonObject = {
    "metadata": {"name": "keystone", "namespace": "openstack", "generation": 1},
    "spec": {},
    "status": {
        "conditions": [
            {"type": "KeystoneAPIReady", "status": "True", "message": ""},
            {"type": "DeploymentReady", "status": "False", "message": "1 of 2 replicas are updated"},
        ]
    },
}


def _changed(obj: JsonObject, change: Callable[[JsonObject], object]) -> JsonObject:
    manifest = copy.deepcopy(obj)
    change(manifest)
    return manifest


@pytest.mark.parametrize(
    ("change", "enqueues"),
    [
        (lambda o: o["status"].update(updatedReplicas=2), False),
        (lambda o: o["status"].update(readyReplicas=3), False),
        (lambda o: o["status"].update(replicas=2, updatedReplicas=2), True),
        (lambda o: o["spec"].update(replicas=1), True),
        (lambda o: o["spec"]["template"]["spec"]["volumes"][0]["secret"].update(secretName="b"), True),
    ],
    ids=["one more is new", "one more is ready", "all are new", "fewer replicas", "another projection"],
)
def test_only_the_start_and_end_of_a_rollout_enqueue(change: Callable[[JsonObject], object], enqueues: bool) -> None:
    assert RELEVANT[DEPLOYMENTS](ROLLING, _changed(ROLLING, change)) is enqueues


@pytest.mark.parametrize(
    ("change", "enqueues"),
    [
        (lambda o: o["status"]["conditions"][1].update(message="2 of 2 replicas are updated"), False),
        (lambda o: o["status"]["conditions"][0].update(status="False"), True),
        (lambda o: o["status"]["conditions"].append({"type": "BootstrapReady", "status": "False"}), True),
        (lambda o: o["metadata"].update(generation=2), True),
        (lambda o: o["metadata"].update(deletionTimestamp="2026-01-01T00:00:00Z"), True),
    ],
    ids=["its pods roll", "its API is gone", "its administrator is not set up", "it was edited", "it leaves"],
)
def test_only_relevant_keystone_changes_enqueue(change: Callable[[JsonObject], object], enqueues: bool) -> None:
    assert RELEVANT[KEYSTONE.resource](DECLARED, _changed(DECLARED, change)) is enqueues


@pytest.mark.parametrize("resource", [DEPLOYMENTS, KEYSTONE.resource], ids=["Deployment", "Keystone"])
def test_create_and_delete_events_enqueue(resource: object) -> None:
    relevant = RELEVANT[resource]  # type: ignore[index]
    assert relevant(None, ROLLING)
    assert relevant(ROLLING, None)
