"""An edit that loses the proxy or the trusted dashboards is held while an OIDC or SAML backend needs them."""

import pytest
from tests.keystone.clouds import open_cloud
from tests.keystone.external.harness import BACKENDS, NAMESPACE
from tests.keystone.stub_provider import StubProvider

from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import Key
from moorage.keystone.service.config.federation_edits import lost_federation_warnings
from moorage.keystone.service.manifests.federated_pods import proxy_of
from moorage.keystone.types.service import KIND
from moorage.kube.resources import CONFIG_MAPS, DEPLOYMENTS
from moorage.render.ini import read_values

pytestmark = pytest.mark.slow
KEY = Key(NAMESPACE, "keystone")
IMAGE, DASHBOARDS = "spec.federation.proxyImage", "spec.federation.trustedDashboards"
URLS = ("https://one.example.org/auth/websso/", "https://two.example.org/auth/websso/")
BLOCK = {
    "proxyImage": {"repository": "registry.example.org:5000/proxy", "tag": "2.4", "pullPolicy": "Always"},
    "proxyResources": {"limits": {"memory": "1Gi"}},
    "trustedDashboards": ["https://One.example.org/auth/websso/", URLS[1]],
}


@pytest.fixture
async def env(request, tmp_path):
    async with open_cloud(tmp_path, is_external=False) as opened:
        opened.provider = StubProvider()
        await opened.attach("staff", getattr(request, "param", "OIDC"))
        await edit(opened, federation=BLOCK)
        assert await opened.reason("Ready", "staff") == "AllReady"
        yield opened


async def edit(env, annotations=None, **spec):
    await env.client.patch(KIND.resource, KEY, {"metadata": {"annotations": annotations or {}}, "spec": spec})
    await env.settle()


async def keystone(env):
    return await env.get("keystone", KIND.resource)


async def template(env):
    return (await env.get("keystone", DEPLOYMENTS))["spec"]["template"]


async def served(env):
    """Return whether the proxy runs, and the trusted dashboards."""
    volumes = {item["name"]: item for item in (await template(env))["spec"]["volumes"]}
    config = (await env.get(volumes["config"]["configMap"]["name"], CONFIG_MAPS))["data"]["keystone.conf"]
    proxy = proxy_of(await env.get("keystone", DEPLOYMENTS))
    return proxy is not None, read_values(config, "federation", "trusted_dashboard")


@pytest.mark.parametrize(
    ("env", "federation", "fields"),
    [
        ("OIDC", None, (IMAGE, DASHBOARDS)),
        ("SAML", None, (IMAGE, DASHBOARDS)),
        ("OIDC", {"proxyImage": None}, (IMAGE,)),
        ("OIDC", {"trustedDashboards": None}, (DASHBOARDS,)),
    ],
    indirect=["env"],
)
async def test_lost_lines_are_held_and_restart_nothing(env, federation, fields):
    before = await template(env)

    await edit(env, federation=federation)

    held = held_change_of(await keystone(env))
    assert (held.cause, held.fields) == ("UnsafeEdit", fields)
    assert (await template(env), await env.reason("Ready", "staff")) == (before, "AllReady")
    assert {item["type"]: item["status"] for item in (await keystone(env))["status"]["conditions"]}["Ready"] == "False"

    await edit(env, federation=BLOCK)
    assert (held_change_of(await keystone(env)), await template(env)) == (None, before)


async def test_hold_survives_a_lost_status(env):
    await edit(env, federation=None)
    held = held_change_of(await keystone(env))

    for resource, key in ((KIND.resource, KEY), (BACKENDS, KEY._replace(name="staff"))):
        await env.client.patch(resource, key, {"status": None}, subresource="status")
    await env.settle()

    assert (held_change_of(await keystone(env)), await served(env)) == (held, (True, URLS))
    assert env.cloud.federated.providers["staff"]["enabled"]


async def test_other_edits_roll_out_during_the_hold(env):
    await edit(env, federation={"proxyImage": None, "trustedDashboards": [URLS[0]]})
    await env.attach("partners", "SAML")
    await env.settle()

    assert (await served(env), await env.reason("Ready", "partners")) == ((True, URLS[:1]), "AllReady")


@pytest.mark.parametrize(
    ("spec", "urls"),
    [
        ({"federation": {"trustedDashboards": []}}, ()),
        (
            {"federation": {"trustedDashboards": None}, "extraConfig": {"federation": {"trusted_dashboard": URLS[0]}}},
            URLS[:1],
        ),
    ],
)
async def test_stated_dashboards_are_not_held(env, spec, urls):
    await edit(env, **spec)

    assert (held_change_of(await keystone(env)), await served(env)) == (None, (True, urls))


async def test_edit_rolls_out_once_the_last_backend_is_deleted(env):
    await edit(env, federation=None)

    await env.delete("staff")
    await env.settle()

    assert (held_change_of(await keystone(env)), await served(env)) == (None, (False, ()))


async def test_announced_revision_forces_the_edit(env):
    old = await keystone(env)
    await edit(env, federation=None)
    revision = held_change_of(await keystone(env)).revision

    warnings = lost_federation_warnings(KIND.parse(await keystone(env)), old)
    assert [warning.rpartition("=")[2] for warning in warnings] == revision.split("_")

    await edit(env, {FORCE_ROLLOUT: revision})
    assert (held_change_of(await keystone(env)), await served(env)) == (None, (False, ()))
    assert not env.cloud.federated.providers["staff"]["enabled"]
