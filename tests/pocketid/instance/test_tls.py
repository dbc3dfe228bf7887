"""For a deployed server with TLS, the operator trusts exactly the certificate in its Secret, regardless of names."""

import ssl
from pathlib import Path

import pytest
from tests.real.certificates import Authority

from moorage.core.meta import Key
from moorage.kube.resources import DEPLOYMENTS, SECRETS
from moorage.pocketid.lifecycle.client_factory import instance_info, protected_secret_error

from .harness import NAME, embedded, harness


def _texts(pair: tuple[Path, Path]) -> dict[str, str]:
    return {"tls.crt": pair[0].read_text(), "tls.key": pair[1].read_text()}


async def test_only_the_certificate_in_the_secret_is_trusted(tmp_path: Path) -> None:
    authority = Authority()
    own = authority.issue(tmp_path, "own", ("id.example.org",))
    other = authority.issue(tmp_path, "other", (f"{NAME}.pocket-id.svc", "id.example.org"))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(*own)
    async with embedded(tmp_path) as client, harness(client, tmp_path, tls=context) as env:
        await env.create(tls={"secretRef": {"name": "id-tls"}})
        await env.drive()
        reason, message = await env.ready_status()
        assert reason == "False/SecretNotFound"
        assert 'spec.tls.secretRef: Secret "id-tls" does not exist; create it with key "tls.crt"' in message
        await env.set_secret("id-tls", **_texts(own))
        await env.drive()
        assert await env.ready_status() == ("True/Ready", f"Pocket-ID 2.14.0 runs at https://{NAME}.pocket-id.svc:1411")
        (container,) = (await env.workload(DEPLOYMENTS))["spec"]["template"]["spec"]["containers"]
        assert container["readinessProbe"]["httpGet"]["scheme"] == "HTTPS"
        assert await env.count_writes() == 0
        starts = env.starts
        await env.set_secret("id-tls", **_texts(other))
        await env.drive()
        assert env.starts == starts + 1
        reason, message = await env.ready_status()
        assert reason == "False/Unreachable"
        assert "certificate" in message


@pytest.fixture
async def served(tmp_path):
    """A running server with `spec.tls`."""
    pair = Authority().issue(tmp_path, "own", ("id.example.org",))
    context = ssl.create_default_context(ssl.Purpose.CLIENT_AUTH)
    context.load_cert_chain(*pair)

    async with embedded(tmp_path) as client, harness(client, tmp_path, tls=context) as env:
        await env.set_secret("id-tls", **_texts(pair))
        await env.create(tls={"secretRef": {"name": "id-tls"}})
        await env.drive()
        yield env


async def test_lost_tls_is_held_until_forced(served):
    await served.edit(tls=None)
    await served.drive()
    assert ((await served.ready_status())[0], served.starts) == ("False/ChangeHeldBack", 1)
    assert (await served.status())["heldChange"]["fields"] == ["spec.tls"]

    await served.force()
    await served.drive()
    status = await served.status()
    assert (served.starts, status["url"]) == (2, f"http://{NAME}.pocket-id.svc:1411")
    assert "tlsSecretName" not in status


async def test_server_is_still_managed_while_lost_tls_is_held(served):
    await served.edit(tls=None)
    await served.drive()
    await served.drive()

    info = instance_info(await served.stored())
    assert (info.ready, info.url) == (True, f"https://{NAME}.pocket-id.svc:1411")


async def test_private_key_stays_protected_while_lost_tls_is_held(served):
    await served.edit(tls=None)
    await served.drive()

    secret = await served.client.get(SECRETS, Key(served.namespace, "id-tls"))
    async with served.context() as ctx:
        assert protected_secret_error(ctx, secret)


async def test_certificate_from_the_environment_replaces_tls_without_force(served):
    await served.edit(tls=None, env=[{"name": "TLS_CERT", "value": "cert"}, {"name": "TLS_KEY", "value": "key"}])
    await served.drive()

    assert served.starts == 2
