"""A Cinder keeps the lines that restrict access or find data, and its policy by role is the default."""

import pytest
from tests.cinder.harness import CINDER, deployed, example

from moorage.cinder.service.config import policy_defaults
from moorage.cinder.service.config.conf import config_files
from moorage.cinder.types.service import KIND
from moorage.cinder.workload.baseline import baseline_of
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, NETWORK_POLICY
from moorage.openstack.releases import FORCE_TAG
from moorage.render.ini import read_ini

pytestmark = pytest.mark.slow
KEY = {"fixed_key": "ab" * 32}
BARBICAN = {"barbican": {"endpoint": "http://barbican.test"}}


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        yield opened


async def served(harness):
    return (await harness.get(CONFIG_MAP, baseline_of(await harness.get(DEPLOYMENT, "cinder")).config))["data"]


async def edit(harness, **spec):
    await harness.edit(CINDER, "cinder", **spec)
    await harness.drive()
    return held_change_of(await harness.get(CINDER, "cinder"))


async def force(harness, held):
    annotations = {FORCE_ROLLOUT: held.revision}
    await harness.client.patch(CINDER, harness.key("cinder"), {"metadata": {"annotations": annotations}})
    return await edit(harness)


@pytest.mark.parametrize(
    ("field", "value", "path", "text"),
    [
        ("policyOverrides", {"rules": {"volume:delete": "!"}}, "policyOverrides.rules[volume:delete]", "volume:delete"),
        ("extraConfig", {"DEFAULT": {"quota_volumes": "1"}}, "extraConfig[DEFAULT][quota_volumes]", "quota_volumes"),
        ("extraConfig", {"key_manager": KEY}, "extraConfig[key_manager][fixed_key]", KEY["fixed_key"]),
        ("keyManager", BARBICAN, "keyManager.barbican.endpoint", "barbican.test"),
    ],
)
async def test_lost_line_is_kept_until_forced(harness, field, value, path, text):
    assert await edit(harness, **{field: value}) is None

    held = await edit(harness, **{field: None}, glanceEndpoint="http://glance.test")
    assert (held.cause, held.fields) == ("UnsafeEdit", (f"spec.{path}",))
    assert KEY["fixed_key"] not in held.message
    assert (await harness.condition(CINDER, "cinder", "SecretsReady"))[:2] == ("False", "ChangeHeldBack")
    assert text in str(await served(harness))
    assert "glance.test" in str(await served(harness))

    assert await force(harness, held) is None
    assert text not in str(await served(harness))


@pytest.mark.parametrize(
    ("written", "omitted", "path"),
    [
        ({"networkPolicy": {"ingress": [{"podSelector": {}}]}}, {"networkPolicy": None}, "spec.networkPolicy"),
        ({"messaging": {"tls": {}}}, {"messaging": {"tls": None}}, "spec.messaging.tls"),
    ],
)
async def test_lost_protection_is_kept_until_forced(harness, written, omitted, path):
    async def in_effect():
        return await served(harness), await harness.names(NETWORK_POLICY)

    await edit(harness, **written)
    before = await in_effect()

    held = await edit(harness, **omitted)
    assert (held.cause, held.fields, await in_effect()) == ("UnsafeEdit", (path,), before)
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "False"

    assert await force(harness, held) is None
    assert await in_effect() != before


async def test_other_name_template_is_held(harness):
    held = await edit(harness, extraConfig={"DEFAULT": {"volume_name_template": "other-%s"}})

    assert held.fields == ("spec.extraConfig[DEFAULT][volume_name_template]",)
    assert "other-%s" not in str(await served(harness))


def enforces_roles(config):
    return read_ini(config).get("oslo_policy", {}).get("enforce_new_defaults")


def test_new_cinder_28_enforces_roles():
    [obj] = example("cinder/40-cinder.yaml")
    cinder = KIND.parse({**obj, "spec": {**obj["spec"], "openStackRelease": "2026.1"}})

    assert not policy_defaults.keeps_old_policy(cinder.spec, "2026.1", {})
    assert enforces_roles(config_files(cinder, None)["cinder.conf"].decode()) == "true"


async def test_running_cinder_28_keeps_its_policy_and_reports_it(harness, monkeypatch):
    await harness.client.patch(CINDER, harness.key("cinder"), {"metadata": {"annotations": {FORCE_TAG: "28.0.0"}}})
    with monkeypatch.context() as earlier_operator:
        earlier_operator.setattr(policy_defaults, "keeps_old_policy", lambda *_: True)
        await edit(harness, openStackRelease="2026.1", image={"tag": "28.0.0"})

    await edit(harness, glanceEndpoint="http://glance.test")
    assert enforces_roles((await served(harness))["cinder.conf"]) is None
    assert (await harness.condition(CINDER, "cinder", "ExtraConfigHealthy"))[:2] == ("False", "OldPolicy")
    assert (await harness.condition(CINDER, "cinder", "Ready"))[0] == "True"

    for config in ({"oslo_policy": {"enforce_new_defaults": "true"}}, None):
        assert await edit(harness, extraConfig=config) is None
        assert enforces_roles((await served(harness))["cinder.conf"]) == "true"
        assert (await harness.condition(CINDER, "cinder", "ExtraConfigHealthy"))[0] == "True"
