"""Commands that act on several stored objects continue after a failure, and list what remains."""

import os

import pytest
import yaml
from tests.cli.harness import call, declare
from tests.cli.runner import run_moorage

from moorage.app.connection.cluster import resource_named
from moorage.app.resources import apply
from moorage.core.errors import RefusedError
from moorage.core.health import PROBE_AT
from moorage.core.meta import Key, annotations_of
from moorage.core.pause import PAUSE
from moorage.kube.errors import Forbidden
from moorage.kube.resources import CONFIG_MAPS, CRDS
from moorage.pocketid import SYSTEM
from moorage.runtime.manifests import files

GROUPS = next(kind for kind in SYSTEM.kinds if kind.kind == "PocketIDUserGroup").resource


@pytest.fixture(scope="module")
def server(served):
    declare(served, [])
    for kind in SYSTEM.kinds:
        call(served, lambda client, kind=kind: client.apply(CRDS, kind.crd()))
    return served


@pytest.fixture
def run(server, tmp_path):
    def run(*words, objects):
        (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(objects))
        environment = os.environ | {"KUBECONFIG": str(server.kubeconfig)}
        return run_moorage([*words, "-f", "all.yaml"], tmp_path, env=environment)

    return run


def group(name, **metadata):
    metadata |= {"name": name, "namespace": "default"}
    return {"apiVersion": GROUPS.api_version, "kind": GROUPS.kind, "metadata": metadata, "spec": {}}


def config_map(name):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, "namespace": "default"}}


def stored(server, resource, namespace="default"):
    listing = call(server, lambda client: client.list(resource, namespace))
    return {obj["metadata"]["name"]: obj for obj in listing.items}


def remaining(done):
    """The subjects of the lines below the error."""
    return [line.split(":")[0].strip() for line in done.stderr.rpartition("error: ")[2].splitlines()[1:]]


@pytest.mark.parametrize(
    ("words", "annotation", "is_set"),
    [("pause --timeout 1s", PAUSE, True), ("resume", PAUSE, False), ("reconcile", PROBE_AT, True)],
)
def test_a_missing_resource_does_not_stop_the_others(run, server, words, annotation, is_set):
    name = words.split()[0]
    call(server, lambda client: client.create(GROUPS, group(name, annotations={} if is_set else {annotation: "true"})))

    done = run(*words.split(), objects=[group("absent"), group(name)])

    assert (annotation in annotations_of(stored(server, GROUPS)[name])) == is_set
    assert done.returncode == 1
    unconfirmed = ["PocketIDUserGroup default/pause"] if name == "pause" else []  # no operator runs
    assert remaining(done) == ["PocketIDUserGroup default/absent", *unconfirmed]


def test_delete_continues_but_keeps_what_a_remaining_resource_may_need(run, server):
    objects = [group("stuck", finalizers=["example.org/never"]), group("free"), config_map("needed")]
    assert run("apply", objects=objects).returncode == 0
    keystone = next(iter(stored(server, resource_named("Keystone"), "openstack").values()), None)
    keystone = keystone or next(iter(stored(server, resource_named("ExternalKeystone"), "openstack").values()))

    done = run("delete", "--timeout", "1s", objects=[*objects, group("gone"), keystone])

    assert done.returncode == 1
    assert remaining(done) == ["PocketIDUserGroup default/stuck", "ConfigMap default/needed"]
    assert "free" not in stored(server, GROUPS)
    assert not stored(server, resource_named(keystone["kind"]), "openstack")
    assert "needed" in stored(server, CONFIG_MAPS)


def test_apply_continues_after_a_refusal_that_validation_could_not_foresee(server, tmp_path, monkeypatch):
    (tmp_path / "all.yaml").write_text(yaml.safe_dump_all(map(config_map, ("first", "refused", "last"))))
    write = apply._apply

    async def refuse_one(client, item, live, *, dry_run):
        if item.key == Key("default", "refused") and not dry_run:
            raise Forbidden(403, "Forbidden", "exceeded quota")
        return await write(client, item, live, dry_run=dry_run)

    async def work(client):
        found = files.read([str(tmp_path / "all.yaml")])
        return [
            done async for done in apply.apply_manifests(client, "default", found, dry_run=False, only_namespace=False)
        ]

    monkeypatch.setattr(apply, "_apply", refuse_one)
    with pytest.raises(RefusedError, match="1 of 3") as raised:
        call(server, work)

    assert {"first", "refused", "last"} & stored(server, CONFIG_MAPS).keys() == {"first", "last"}
    assert "document 2" in raised.value.fix
