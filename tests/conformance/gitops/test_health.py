"""Helm 4's `--wait` and the Argo CD health checks judge every kind on kube-apiserver, as the operator reports it."""

import asyncio
import json
import re
from dataclasses import dataclass
from pathlib import Path

import pytest
import yaml
from tests.docs.commands import blocks
from tests.pocketid.base_harness import create_namespace, install_crds
from tests.real.kubectl import MATCHING, Kubectl
from tests.real.kubernetes import BIN, built, kubernetes
from tests.waiting import until

from moorage.app.resources.status import state_of
from moorage.app.systems import KINDS, reasons_of
from moorage.core.meta import Key
from moorage.core.pause import PAUSE
from moorage.keystone.service.report import LASTING_REASONS
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.resources import DEPLOYMENTS

from . import lua
from .cloud import RESOURCES, running_operator, running_servers, simulated_node

ALL_KINDS = set(RESOURCES)
IN_PROGRESS = re.compile(r"resource (\w+)/\S+ not ready\. status: InProgress")


@dataclass
class Release:
    """A Helm release in the namespace of the same name. `scripts` is the data of Argo CD's ConfigMap."""

    name: str
    client: Client
    kubeconfig: Path
    folder: Path
    scripts: dict

    async def helm(self, verb, manifests, seconds):
        """Run `helm VERB --wait`, and return its exit code and output."""
        chart = self.folder / self.name
        (chart / "templates").mkdir(parents=True, exist_ok=True)
        (chart / "Chart.yaml").write_text("{apiVersion: v2, name: cloud, version: 1.0.0}")
        (chart / "templates" / "all.yaml").write_text(yaml.safe_dump_all(manifests))

        process = await asyncio.create_subprocess_exec(
            built(BIN / "helm"),
            *(verb, self.name, chart, "--namespace", self.name, "--kubeconfig", self.kubeconfig),
            *("--wait", "--timeout", f"{seconds}s"),
            env={"HOME": str(chart.with_suffix(".home"))},
            stdout=asyncio.subprocess.PIPE,
            stderr=asyncio.subprocess.STDOUT,
        )
        output, _ = await process.communicate()
        return process.returncode, output.decode()

    async def failing_kinds(self, verb, manifests, seconds=1):
        """Expect Helm to fail, and return the kinds that it still waited for."""
        code, output = await self.helm(verb, manifests, seconds)
        assert code != 0, output
        assert "context deadline exceeded" in output

        waiting = IN_PROGRESS.findall(output)
        if not waiting or "status: Unknown" in output:  # Helm had no time to read them
            return await self.failing_kinds("upgrade", manifests, seconds * 2)
        return set(waiting)

    async def stored(self, kind):
        [obj] = (await self.client.list(RESOURCES[kind], self.name)).items
        return obj

    async def reconciled(self):
        for kind in RESOURCES:
            await self.until(kind, lambda obj: obj["status"]["observedGeneration"] == obj["metadata"]["generation"])

    async def until(self, kind, check):
        async def holds():
            return check(await self.stored(kind))

        await until(holds)

    async def argo_cd(self):
        return {kind: lua.health(self.scripts, await self.stored(kind))[0] for kind in RESOURCES}


def patched_argocd_cm(kubectl):
    """Apply the patch as the guide says, and return the ConfigMap's data."""
    kubectl("create", "configmap", "argocd-cm", "--from-literal", "url=kept")
    kubectl("patch", "configmap", "argocd-cm", "--type", "merge", "--patch-file", str(lua.PATCH))

    data = json.loads(kubectl("get", "configmap", "argocd-cm", "-o", "json"))["data"]
    assert data["url"] == "kept"
    return data


@pytest.fixture
async def releases(tmp_path):
    with kubernetes(tmp_path / "kubernetes", controllers="") as api:
        async with Client(load_kubeconfig(str(api.kubeconfig))) as client:
            await asyncio.gather(*(install_crds(client, [kind]) for kind in KINDS))
            scripts = patched_argocd_cm(Kubectl(api.kubeconfig, tmp_path, "default", MATCHING))

            names = ("working", "broken", "new")
            for name in names:
                await create_namespace(client, name)
            yield [Release(name, client, api.kubeconfig, tmp_path, scripts) for name in names]


async def check_working(release, servers):
    code, output = await release.helm("install", servers.working(release.name), seconds=120)
    assert code == 0, output

    async def all_healthy():  # attaching the last backend may start one more rollout
        return set((await release.argo_cd()).values()) == {"Healthy"}

    await until(all_healthy)


async def check_broken(release, servers):
    manifests = servers.broken(release.name)
    assert await release.failing_kinds("install", manifests) == ALL_KINDS

    await release.reconciled()
    assert await release.failing_kinds("upgrade", manifests) == ALL_KINDS
    assert await release.argo_cd() == dict.fromkeys(ALL_KINDS, "Progressing") | {"ExternalKeystone": "Degraded"}


async def check_paused_and_service_down(release, servers):
    pause = {"metadata": {"annotations": {PAUSE: "true"}}}
    await release.client.patch(RESOURCES["PocketIDAPI"], Key(release.name, "orders"), pause)
    await release.until("PocketIDAPI", lambda obj: state_of(obj).reason == "Paused")

    stuck = {"type": "Progressing", "status": "False", "reason": "ProgressDeadlineExceeded"}
    down = {"status": {"readyReplicas": 0, "availableReplicas": 0, "conditions": [stuck]}}
    await release.client.patch(DEPLOYMENTS, Key(release.name, "cinder-volume-rbd-a"), down, subresource="status")
    await release.until("CinderBackend", lambda obj: not obj["status"]["volumeService"]["ready"])
    await release.until("Cinder", lambda obj: not state_of(obj).ready)

    assert state_of(await release.stored("CinderBackend")).ready
    failing = await release.failing_kinds("upgrade", servers.working(release.name))
    assert failing == {"PocketIDAPI", "CinderBackend", "Cinder"}

    # Without its only backend, the Cinder can create no volume.
    await release.until("Cinder", lambda obj: state_of(obj).health.is_failing)
    unhealthy = {"PocketIDAPI": "Suspended", "CinderBackend": "Degraded", "Cinder": "Degraded"}
    assert await release.argo_cd() == dict.fromkeys(ALL_KINDS, "Healthy") | unhealthy


async def check_unreconciled(release, verb, manifests):
    assert await release.failing_kinds(verb, manifests) == ALL_KINDS
    assert await release.argo_cd() == dict.fromkeys(ALL_KINDS, "Progressing")


@pytest.mark.conformance
@pytest.mark.timeout(600)
async def test_no_kind_is_healthy_before_the_operator_says_so(releases, tmp_path):
    """The steps share one API server, because starting it takes longer than any of them."""
    working, broken, new = releases

    async with running_servers(tmp_path) as servers:
        async with running_operator(working.client, servers), simulated_node(working.client, working.name):
            await check_working(working, servers)
            await asyncio.gather(check_broken(broken, servers), check_paused_and_service_down(working, servers))

        await asyncio.gather(
            check_unreconciled(new, "install", servers.working(new.name)),
            check_unreconciled(working, "upgrade", servers.broken(working.name)),
        )


@pytest.mark.conformance
@pytest.mark.parametrize(
    ("kind", "status", "expected"),
    [
        ("Keystone", {}, "Progressing"),
        ("Keystone", {"backendFault": "backend a reports DomainAlreadyExists"}, "Degraded"),
        ("Cinder", {"volumeServices": [{"backend": "a", "ready": False, "reason": "ServiceStarting"}]}, "Progressing"),
        ("Cinder", {"volumeServices": [{"backend": "a", "ready": False, "reason": "CephPoolNotFound"}]}, "Degraded"),
        ("Cinder", {"backupTarget": {"backend": "a"}}, "Progressing"),
        ("Cinder", {"backupTarget": {"backend": "a", "health": {"verdict": "Failing", "reason": "Any"}}}, "Degraded"),
    ],
)
def test_a_waiting_parent_is_degraded_only_by_a_lasting_fault(kind, status, expected):
    ready = {"type": "Ready", "status": "False", "reason": "WaitingForBackends", "message": ""}
    parent = {
        "apiVersion": RESOURCES[kind].api_version,
        "kind": kind,
        "metadata": {"generation": 1},
        "status": {"observedGeneration": 1, "conditions": [ready], **status},
    }

    assert lua.health(yaml.safe_load(lua.PATCH.read_text())["data"], parent)[0] == expected


def test_the_guide_shows_the_tested_application():
    example = lua.PATCH.with_name("application.yaml").read_text()

    assert blocks("docs/guides/gitops.md", "Set up Argo CD", "yaml") == [example]


def test_argo_cd_patch_has_one_script_for_every_kind():
    settings = yaml.safe_load(lua.PATCH.read_text())["data"]
    scripts = {key: text for key, text in settings.items() if not key.startswith(lua.RULE_PREFIX)}

    assert set(scripts) == {lua.script_key(kind.group, kind.kind) for kind in KINDS}
    assert len(set(scripts.values())) == 1


def test_argo_cd_script_lists_only_existing_reasons():
    listed = re.findall(r'"(\w+)"', re.search(r"FAULTS = \{(.*?)\}", lua.PATCH.read_text(), re.DOTALL)[1])
    existing = {reason for kind in RESOURCES for reasons in reasons_of(kind).values() for reason in reasons}

    assert set(listed) >= set(LASTING_REASONS)
    assert set(listed) - existing <= {"InvalidStoredObject"}  # the reconciler's own reason
