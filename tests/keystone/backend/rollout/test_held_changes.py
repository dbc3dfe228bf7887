"""Both controllers against a real slapd: a rejected LDAP change does not replace a working configuration."""

import asyncio
import json
import re
import threading
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import dataclass, field
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

import ldap3
import pytest
from cryptography import x509
from prometheus_client import REGISTRY
from tests.crashpoints import cached_context, reconcile_until_stable
from tests.keystone.backend.harness import conditions
from tests.keystone.service import given
from tests.keystone.service.harness import KeystoneHarness, LoopbackResolver, api_server, keystone_harness
from tests.real.certificates import Authority
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, Directory, corp

from moorage.app.resources.status import state_of
from moorage.cli import status
from moorage.cli.options import Output
from moorage.core.meta import JsonObject, Key
from moorage.core.secret_data import secret_data
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.delivery.inputs.observe_files import mounted_secret
from moorage.keystone.service.controller import build_controller
from moorage.keystone.types.backend import KIND
from moorage.openstack.kinds import DEPLOYMENT, NETWORK_POLICY, SECRET
from moorage.openstack.workloads.manifests import allowed_ports
from moorage.runtime.context import ReconcileContext

pytestmark = [pytest.mark.e2e, pytest.mark.case("K20")]
KEY = Key("held", "corp")
FILE = "keystone.corp.conf"
WRONG = "not-the-password"
HELD, PROJECTED = "False/ChangeHeldBack", "True/ConfigProjected"


@dataclass
class HoldHarness:
    cluster: KeystoneHarness
    slapd: Directory
    binds: list[bytes] = field(default_factory=list)
    backends: list[str] = field(default_factory=list)
    minutes: int = 0

    @asynccontextmanager
    async def operator(self) -> AsyncIterator[ReconcileContext]:
        async with cached_context(
            self.cluster.client, [build_controller(), CONTROLLER], resolver=LoopbackResolver(self.cluster.stub.port)
        ) as ctx:
            ctx.clock = lambda: datetime.now(UTC) + timedelta(minutes=self.minutes)
            yield ctx

    async def reconcile(self, ctx: ReconcileContext | None = None) -> dict[str, str]:
        """Run the Keystone controller first, as in the worst race. Without `ctx`, the operator has just restarted."""
        if ctx is None:
            async with self.operator() as restarted:
                return await self.reconcile(restarted)

        for _turn in ("request a Job", "approve the edit", "report the rollout"):
            await reconcile_until_stable(build_controller(), ctx, self.cluster.key)
            while await self.cluster.node(ctx):
                await reconcile_until_stable(build_controller(), ctx, self.cluster.key)
            for name in self.backends:
                await reconcile_until_stable(CONTROLLER, ctx, Key(KEY.namespace, name), events=self.cluster.events)
        return conditions(await self.backend())

    async def add(self, name: str, secret: str = "bind") -> None:
        backend = given.backend({"name": name, "url": self.slapd.url})
        backend["spec"]["ldap"] |= {"suffix": CORP, "users": {"treeDN": f"ou=people,{CORP}"}, "pool": {"size": 3}}
        backend["spec"]["ldap"]["bindCredentialsSecretRef"] = {"name": secret}
        await self.cluster.put(KIND.resource, backend)
        self.backends.append(name)

    async def backend(self) -> JsonObject:
        return await self.cluster.client.get(KIND.resource, KEY)

    async def edit(self, **ldap: Any) -> None:
        await self.cluster.client.patch(KIND.resource, KEY, {"spec": {"ldap": ldap}})

    async def annotate(self, name: str, value: str) -> None:
        patch = {"metadata": {"annotations": {f"moorage.internal/{name}": value}}}
        await self.cluster.client.patch(KIND.resource, KEY, patch)

    async def password(self, value: str, secret: str = "bind") -> None:
        data = given.secret("bind", {"username": CORP_READER, "password": value})["data"]
        await self.cluster.client.patch(SECRET, Key(KEY.namespace, secret), {"data": data})

    async def mounted(self) -> dict[str, bytes]:
        name = mounted_secret(await self.cluster.client.get(DEPLOYMENT, self.cluster.key), "domains")
        return secret_data(await self.cluster.client.get(SECRET, Key(KEY.namespace, name)))

    async def hold(self) -> dict[str, bytes]:
        """Set a wrong password, check that it is held back, and return the mounted files."""
        before = await self.mounted()
        await self.password(WRONG)
        assert (await self.reconcile())["ConfigProjected"] == HELD
        assert await self.mounted() == before
        return before


@pytest.fixture
async def env(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> AsyncIterator[HoldHarness]:
    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 30)
    spec = {"networkPolicy": {"ingress": [{"podSelector": {}}]}}
    with corp(tmp_path / "slapd") as slapd:
        async with (
            api_server(tmp_path / "api") as client,
            keystone_harness(client, KEY.namespace, spec=spec) as cluster,
        ):
            env, bind = HoldHarness(cluster, slapd), ldap3.Connection.bind

            def counted(connection: ldap3.Connection, **options: Any) -> Any:
                env.binds.append(connection.password)
                return bind(connection, **options)

            monkeypatch.setattr(ldap3.Connection, "bind", counted)
            await env.password(CORP_PASSWORD)
            await env.add(KEY.name)
            assert (await env.reconcile())["ConfigProjected"] == PROJECTED
            yield env


async def test_a_wrong_password_is_held_until_it_is_reverted(env: HoldHarness) -> None:
    before = await env.hold()
    assert "ChangeHeldBack" in [event.reason for event in env.cluster.events if event.type == "Warning"]
    assert WRONG not in json.dumps(await env.backend()) + repr(env.cluster.events)
    assert (await env.backend())["status"]["heldChange"]["fields"] == ["spec.ldap.bindCredentialsSecretRef"]
    await env.password(CORP_PASSWORD)
    assert (await env.reconcile())["ConfigProjected"] == PROJECTED
    assert "directoryRejection" not in (await env.backend())["status"]
    assert await env.mounted() == before


@pytest.mark.parametrize(
    ("change", "probe"),
    [
        ({"users": {"treeDN": f"ou=typo,{CORP}"}}, "False/BaseDNNotFound"),
        ({"users": {"nameAttribute": "displayName"}}, "False/NameAttributeMissing"),
        ({"users": {"filter": "((uid=*)"}}, "False/SearchFailed"),
        ({"users": {"filter": "(uid=nobody)"}}, "True/DirectoryAnswers"),
        ({"groups": {"treeDN": f"ou=typo,{CORP}"}}, "False/BaseDNNotFound"),
    ],
)
async def test_a_breaking_spec_change_is_held(env: HoldHarness, change: JsonObject, probe: str) -> None:
    before = await env.mounted()
    await env.edit(**change)
    found = await env.reconcile()
    assert (found["ConfigProjected"], found["DirectoryReachable"]) == (HELD, probe)
    assert await env.mounted() == before


async def test_a_wrong_ca_is_held_and_both_egress_ports_are_open(env: HoldHarness) -> None:
    before = await env.cluster.client.get(NETWORK_POLICY, env.cluster.key)
    await env.cluster.put(SECRET, given.secret("ca", {"ca.crt": Authority().pem.decode()}))
    await env.edit(url=env.slapd.tls_url, tls={"caBundleSecretRef": {"name": "ca"}})
    found = await env.reconcile()
    assert (found["ConfigProjected"], found["DirectoryReachable"]) == (HELD, "False/TLSFailed")
    after = await env.cluster.client.get(NETWORK_POLICY, env.cluster.key)
    assert allowed_ports(after) == allowed_ports(before) | {env.slapd.tls_port}


async def test_the_backoff_is_shared_and_survives_restarts(env: HoldHarness) -> None:
    await env.add("sibling")
    await env.reconcile()
    await env.hold()
    for minutes, attempts in ((1, 1), (6, 2), (36, 2), (42, 3), (95, 3), (103, 4)):
        env.minutes = minutes
        assert (await env.reconcile())["ConfigProjected"] == HELD
        assert env.binds.count(WRONG.encode()) == attempts
    await env.annotate("probe-at", "now")
    async with env.operator() as ctx:
        await reconcile_until_stable(CONTROLLER, ctx, KEY)
    assert env.binds.count(WRONG.encode()) == 5


async def test_an_outage_keeps_a_rejected_change_held_but_blocks_no_other(env: HoldHarness) -> None:
    before = await env.hold()
    env.slapd.stop()
    env.minutes = 10
    found = await env.reconcile()
    assert (found["ConfigProjected"], found["DirectoryReachable"]) == (HELD, "False/AddressUnreachable")
    assert await env.mounted() == before
    await env.password("untested")
    assert (await env.reconcile())["ConfigProjected"] == PROJECTED


async def test_a_held_password_rolls_out_when_the_directory_switches_to_it(env: HoldHarness) -> None:
    await env.hold()
    env.slapd.set_password(CORP_READER, WRONG)
    found = await env.reconcile()
    assert (found["ConfigProjected"], found["DirectoryReachable"]) == (PROJECTED, "True/DirectoryAnswers")


async def test_a_new_backend_waits_for_a_password_that_works(env: HoldHarness) -> None:
    await env.cluster.put(SECRET, given.secret("other", {"username": CORP_READER, "password": WRONG}))
    await env.add("sibling", secret="other")
    await env.reconcile()
    assert list(await env.mounted()) == [FILE]

    await env.password(CORP_PASSWORD, secret="other")
    await env.reconcile()
    assert "keystone.sibling.conf" in await env.mounted()


async def test_a_refused_password_replaces_one_that_is_refused_too(env: HoldHarness) -> None:
    """OpenLDAP reports a locked account as a wrong password, so the new one may be right."""
    env.slapd.set_password(CORP_READER, "changed")
    await env.password(WRONG)
    assert (await env.reconcile())["ConfigProjected"] == PROJECTED
    before = await env.mounted()
    assert WRONG.encode() in before[FILE]

    await env.password("changed")
    assert (await env.reconcile())["ConfigProjected"] == PROJECTED
    assert await env.mounted() != before


async def test_the_annotation_forces_only_the_change_that_it_names(env: HoldHarness) -> None:
    await env.hold()
    await env.annotate("force-rollout", (await env.backend())["status"]["directoryRejection"]["revision"])
    assert (await env.reconcile())["ConfigProjected"] == PROJECTED
    await env.password(CORP_PASSWORD)
    await env.reconcile()
    await env.hold()
    await env.annotate("force-rollout", "true")
    assert (await env.reconcile())["ConfigProjected"] == HELD


async def test_a_forced_id_attribute_is_still_probed(env: HoldHarness) -> None:
    before = await env.mounted()
    await env.edit(users={"idAttribute": "uid", "filter": "(uid=nobody)"})
    for _gate in ("IDs", "probe"):
        await env.reconcile()  # the filter's own test, as a removal of access, takes turns with that of the whole edit
        assert (await env.reconcile())["ConfigProjected"] == HELD
        assert await env.mounted() == before
        conditions = json.dumps((await env.backend())["status"]["conditions"])
        await env.annotate("force-rollout", re.findall(r"force-rollout=([\w-]+)", conditions)[0])
    assert (await env.reconcile())["ConfigProjected"] == PROJECTED
    assert b"user_id_attribute = uid" in (await env.mounted())[FILE]


async def test_siblings_and_domain_renewals_roll_out_during_a_hold(env: HoldHarness) -> None:
    before = await env.hold()
    await env.cluster.put(SECRET, given.secret("other", {"username": CORP_READER, "password": CORP_PASSWORD}))
    await env.add("sibling", secret="other")
    await env.cluster.client.patch(KIND.resource, KEY, {"status": {"domainRenewals": 1}}, subresource="status")
    await env.reconcile()
    after = await env.mounted()
    assert "keystone.sibling.conf" in after
    assert after[FILE] == before[FILE] + b"# status.domainRenewals: 1\n"


@pytest.mark.parametrize("password", [' "a=b" ', '"quoted"', "#Geheim²µ\\$x"])
async def test_the_mounted_password_is_read_back_exactly(env: HoldHarness, password: str) -> None:
    env.slapd.set_password(CORP_READER, password)
    await env.password(password)
    assert (await env.reconcile())["DirectoryReachable"] == "True/DirectoryAnswers"
    await env.hold()


async def test_a_change_waits_for_a_slow_probe(env: HoldHarness, monkeypatch: pytest.MonkeyPatch) -> None:
    release, woken, bind = threading.Event(), asyncio.Event(), ldap3.Connection.bind
    monkeypatch.setattr("moorage.runtime.probes.WAIT_SECONDS", 0)
    monkeypatch.setattr(ldap3.Connection, "bind", lambda *args, **options: release.wait(30) and bind(*args, **options))
    await env.edit(users={"filter": "(uid=u1)"})
    async with env.operator() as ctx:
        ctx.wakers[KIND.resource] = lambda _key, _after: woken.set()
        assert (await env.reconcile(ctx))["ConfigProjected"] == "False/WaitingForProjection"
        woken.clear()
        release.set()
        async with asyncio.timeout(30):
            await woken.wait()
        assert (await env.reconcile(ctx))["ConfigProjected"] == PROJECTED


async def test_a_failing_probe_is_visible_on_a_ready_backend(
    env: HoldHarness, capsys: pytest.CaptureFixture[str]
) -> None:
    metric = "keystone_operator_identity_backend_directory_reachable", {"backend": KEY.name, "namespace": KEY.namespace}
    assert REGISTRY.get_sample_value(*metric) == 1
    env.slapd.set_password(CORP_READER, "changed")
    assert (await env.reconcile())["Ready"] == "True/AllReady"
    assert REGISTRY.get_sample_value(*metric) == 0
    assert "DirectoryProbeFailed" in [event.reason for event in env.cluster.events if event.type == "Warning"]
    status._print([state_of(await env.backend())], Output.text)
    assert "BindFailed" in capsys.readouterr().out


async def test_expiry_of_the_directory_certificate_is_a_metric(env: HoldHarness) -> None:
    await env.cluster.put(SECRET, given.secret("ca", {"ca.crt": env.slapd.authority.pem.decode()}))
    await env.edit(url=env.slapd.tls_url, tls={"caBundleSecretRef": {"name": "ca"}})
    await env.reconcile()

    name = "keystone_operator_identity_backend_directory_certificate_expiry_timestamp_seconds"
    certificate = x509.load_pem_x509_certificate((env.slapd.folder / "slapd.crt").read_bytes())
    expiry = REGISTRY.get_sample_value(name, {"backend": KEY.name, "namespace": KEY.namespace})
    assert expiry == certificate.not_valid_after_utc.timestamp()
