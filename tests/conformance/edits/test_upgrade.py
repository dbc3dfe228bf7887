"""Objects and field owners from the CRDs of 0.7.0, whose lists were merged by item, work under today's CRDs.

No webhook runs here, so the results depend on the CRDs alone.
"""

import asyncio
import subprocess
from contextlib import closing
from functools import cache
from pathlib import Path

import pytest
import yaml
from tests.compatibility.archives import unpack
from tests.compatibility.releases import COMMITS
from tests.conformance.edits.paths import (
    at,
    declared,
    dotted,
    emptied,
    filled,
    is_atomic,
    removed,
    replaced,
    spec_schema,
)
from tests.conformance.edits.samples import samples
from tests.conformance.edits.server import Server
from tests.conformance.play import Target
from tests.conformance.raw_client import Access
from tests.conformance.verdicts import CRDS, HOOKS
from tests.real.embedded import embedded
from tests.real.process import poll

from moorage.app.machine.run import install
from moorage.app.systems import KINDS
from moorage.core.jsoncopy import copied
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.schema.structural import Structural

RELEASE = "0.7.0"
NEW_KINDS = [kind for kind in KINDS if kind.kind == "KeystoneProject"]
RELEASED_KINDS = [kind for kind in KINDS if kind not in NEW_KINDS]
ALLOWED = ("spec", "allowedNamespaces")


@cache
def released_crd(name):
    command = ["git", "show", f"{COMMITS[RELEASE]}:deploy/crds/{name}.yaml"]
    return yaml.safe_load(subprocess.check_output(command, cwd=Path(__file__).parent))


def without_new_fields(kind, manifest):
    known = copied(manifest)
    Structural.compile(spec_schema(released_crd(kind.resource.group_resource))).prune(known["spec"])
    return known


@cache
def changed_fields():
    """Return a sample and a path for each field that has become atomic, apart from those in the items of lists."""
    found = []
    for kind in RELEASED_KINDS:
        before = dict(declared(spec_schema(released_crd(kind.resource.group_resource))))
        manifests = [without_new_fields(kind, manifest) for manifest in samples(kind)]
        for path, schema in declared(spec_schema(kind.crd())):
            if path in before and is_atomic(schema) and not is_atomic(before[path]):
                found.append((next(item for item in manifests if path in filled(item["spec"])), path))
    return found


def with_released_defaults(kind_name, spec):
    """A default that the release has stored stays, even if today's CRD no longer fills it in."""
    [kind] = (item for item in KINDS if item.kind == kind_name)
    completed = copied(spec)
    if completed is not None:
        Structural.compile(spec_schema(released_crd(kind.resource.group_resource))).default(completed)
    return completed


def originals():
    return list({(item["kind"], item["metadata"]["name"]): item for item, _ in changed_fields()}.values())


def named(manifest, name):
    return manifest | {"metadata": {"name": name}}


def instance(name, allowed):
    return named(replaced(samples(INSTANCE)[0], ALLOWED, allowed), name)


def with_template(pod):
    spec = {"encryptionKey": {"generate": True}, "podTemplate": {"spec": pod}}
    return named(samples(INSTANCE)[0], "shared-template") | {"spec": spec}


def write_objects(server):
    """Apply the manifests under the released CRDs, and return the stored objects."""
    for manifest in originals():
        assert server.apply(manifest).refusal == ""

    assert server.kubectl_apply([instance("client-side", ["team"])]).code == 0

    server.apply(instance("shared", ["team"]))
    assert server.apply(instance("shared", ["other"]), manager="other").spec["allowedNamespaces"] == ["team", "other"]

    server.apply(with_template({"hostname": "a"}))
    assert len(server.apply(with_template({"subdomain": "b"}), manager="other").spec["podTemplate"]["spec"]) == 2

    server.apply(instance("lost", ["team"]))
    assert "allowedNamespaces" not in server.apply(instance("lost", [])).spec

    return [server.stored(manifest) for manifest in originals()]


def wait_for_current_crds(server):
    """A server goes on using a replaced schema for a moment. Under the new one, the parts of a field have no owners."""
    probes = {sample["kind"]: (named(sample, "probe"), path) for sample, path in changed_fields()}

    def is_owned_whole(manifest, path):
        [entry] = server.send_apply(manifest, dry_run=True).body["metadata"]["managedFields"]
        return at(entry["fieldsV1"], [f"f:{name}" for name in path]) == {}

    poll(lambda: all(is_owned_whole(*probe) for probe in probes.values()), what="the new CRDs are in use")


def upgraded_cluster(target):
    server = Server(target)
    try:
        for kind in RELEASED_KINDS:
            server.must("POST", CRDS, released_crd(kind.resource.group_resource))
        for kind in NEW_KINDS:
            server.must("POST", CRDS, kind.crd())
        poll(server.is_served, what="kinds served")
        before = write_objects(server)

        for kind in RELEASED_KINDS:
            path = f"{CRDS}/{kind.resource.group_resource}"
            server.must("PUT", path, server.must("GET", path).body | {"spec": kind.crd()["spec"]})
        wait_for_current_crds(server)
        yield server, before
    finally:
        server.remove()


def without_webhooks(api):
    server = Server(Target("ours", Access(api.url, api.trust, api.token, api.client), api.kubeconfig, None))
    for kind in ("mutating", "validating"):
        server.must("DELETE", f"{HOOKS}/{kind}webhookconfigurations/moorage")
    return server


async def install_as_on_startup(kubeconfig):
    async with Client(load_kubeconfig(kubeconfig)) as client:
        await install(client)


def upgraded_machine(folder):
    """The recorded data has the release's CRDs. Only the API server runs on it, so no pod starts."""
    unpack(f"data-{RELEASE}.tar.xz", folder)
    with embedded(folder) as api, closing((server := without_webhooks(api)).client):
        before = write_objects(server)

    api.kubeconfig.unlink()
    with embedded(folder) as api:
        asyncio.run(install_as_on_startup(api.kubeconfig))
        with closing((server := without_webhooks(api)).client):
            wait_for_current_crds(server)
            yield server, before


@pytest.fixture(
    scope="module",
    params=[pytest.param("cluster", marks=pytest.mark.conformance), pytest.param("machine", marks=pytest.mark.slow)],
)
def upgrade(request, tmp_path_factory):
    if request.param == "cluster":
        yield from upgraded_cluster(request.getfixturevalue("kube_apiserver"))
    else:
        yield from upgraded_machine(tmp_path_factory.mktemp("upgraded"))


@pytest.fixture
def server(upgrade):
    return upgrade[0]


def test_objects_and_owners_are_unchanged(upgrade):
    server, before = upgrade

    assert len(before) > 10
    assert [server.stored(obj) for obj in before] == before


def test_unchanged_manifests_change_no_spec(upgrade):
    server, before = upgrade

    assert [server.apply(item, dry_run=True).spec for item in originals()] == [obj["spec"] for obj in before]


@pytest.mark.parametrize("force", [False, True])
@pytest.mark.parametrize("edit", [emptied, removed])
def test_first_edit_equals_a_new_object(server, edit, force):
    for sample, path in changed_fields():
        edited = edit(sample, path)

        stored = server.apply(edited, force=force, dry_run=True)
        new = server.create(named(edited, "new"))

        stored_spec, new_spec = (with_released_defaults(sample["kind"], item.spec) for item in (stored, new))
        assert stored_spec == new_spec, f"{dotted(path)}: {stored.refusal}"


def test_client_side_apply_empties_its_list(server):
    assert server.kubectl_apply([instance("client-side", [])]).code == 0

    assert server.stored(instance("client-side", []))["spec"]["allowedNamespaces"] == []


@pytest.mark.parametrize("allowed", [[], ["team"]])
def test_shared_list_is_replaced_only_by_force(server, allowed):
    manifest = instance("shared", allowed)

    assert 'conflict with "other": .spec.allowedNamespaces' in server.apply(manifest, dry_run=True).refusal
    assert server.apply(manifest, force=True, dry_run=True).spec["allowedNamespaces"] == allowed


def test_shared_list_stays_whole_if_one_manager_omits_it(server):
    manifest = removed(instance("shared", []), ALLOWED)

    assert server.apply(manifest, force=True, dry_run=True).spec["allowedNamespaces"] == ["team", "other"]


def test_shared_template_is_replaced_whole(server):
    stored = server.apply(with_template({"hostname": "a"}), force=True, dry_run=True)

    assert stored.spec["podTemplate"] == {"spec": {"hostname": "a"}}


def test_next_apply_restores_a_lost_list(server):
    assert "allowedNamespaces" not in server.stored(instance("lost", []))["spec"]

    assert server.apply(instance("lost", []), dry_run=True).spec["allowedNamespaces"] == []
