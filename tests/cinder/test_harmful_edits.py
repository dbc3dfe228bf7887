"""Edits that bypassed admission, or lost a line."""

import pytest
from tests.cinder.harness import BACKEND, CINDER, cephx_key, deployed, example

from moorage.cinder import catalog
from moorage.cinder.backend.limits import lost_limits
from moorage.cinder.types.backend import KIND
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.secret_data import secret_data
from moorage.openstack.config.option_types import OptionTypes
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, SECRET


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        await opened.store_key()
        yield opened


async def mounted(harness, name):
    secret = (await harness.get(BACKEND, name))["status"]["volumeService"]["projectionSecret"]
    return secret_data(await harness.get(SECRET, secret))


def restarted(harness):
    return [name for _, kind, name in harness.writes if kind == DEPLOYMENT.kind]


@pytest.mark.slow
async def test_an_unreadable_backend_option_keeps_the_pod_but_not_an_old_key(harness):
    await harness.attach("one", "rbd", extraOptions={"rbd_store_chunk_size": "8"})
    await harness.drive()
    before = await mounted(harness, "one")
    harness.writes.clear()
    await harness.edit(BACKEND, "one", extraOptions={"rbd_store_chunk_size": "4M", "report_discard_supported": "maybe"})
    await harness.drive()
    assert (await harness.condition(BACKEND, "one", "ConfigProjected"))[:2] == ("False", "ChangeHeldBack")
    assert restarted(harness) == []
    await harness.store_key(cephx_key(1))
    await harness.drive()
    after = await mounted(harness, "one")
    assert [name for name in after if after[name] != before[name]] == ["keyring"]


@pytest.mark.slow
async def test_lost_limit_stays_until_it_is_forced(harness):
    await harness.attach("one", "rbd", extraOptions={"reserved_percentage": "20"})
    await harness.drive()
    before = await mounted(harness, "one")

    await harness.edit(BACKEND, "one", extraOptions=None)
    await harness.drive()
    held = held_change_of(await harness.get(BACKEND, "one"))
    assert held.fields == ("spec.extraOptions[reserved_percentage]",)
    assert await mounted(harness, "one") == before

    force = {"metadata": {"annotations": {FORCE_ROLLOUT: held.revision}}}
    await harness.client.patch(BACKEND, harness.key("one"), force)
    await harness.drive()
    assert b"reserved_percentage" not in (await mounted(harness, "one"))["backend.conf"]
    assert held_change_of(await harness.get(BACKEND, "one")) is None


@pytest.mark.parametrize(
    ("option", "before", "after", "is_kept"),
    [
        ("reserved_percentage", "1", None, True),
        ("reserved_percentage", "0", None, False),
        ("reserved_percentage", "20", "0", False),
        ("max_over_subscription_ratio", "1.5", None, True),
        ("max_over_subscription_ratio", "auto", None, True),
        ("max_over_subscription_ratio", "20", None, False),
        ("filter_function", "volume.size < 10", None, True),
        ("filter_function", "volume.size < 10", "", False),
        ("goodness_function", "50", None, False),
    ],
)
def test_option_is_kept_only_if_its_loss_lifts_a_limit(option, before, after, is_kept):
    spec = KIND.parse(*example("cinder-backends/nfs.yaml")).spec
    edited = spec.model_copy(update={"extra_options": None if after is None else {option: after}})

    assert bool(lost_limits({option: before}, edited).edits) is is_kept


async def test_a_new_backend_with_an_unreadable_option_is_skipped(harness):
    await harness.attach("one", "rbd", extraOptions={"rbd_store_chunk_size": "4M"})
    await harness.drive()
    assert "CinderBackendSkipped" in harness.reasons()
    assert await harness.names(DEPLOYMENT, "cinder-volume") == []


async def test_an_unreadable_cinder_option_keeps_every_pod(harness):
    harness.writes.clear()
    await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"quota_volumes": "many"}})
    await harness.drive()
    assert (await harness.condition(CINDER, "cinder", "SecretsReady"))[:2] == ("False", "ConfigError")
    assert restarted(harness) == []


async def test_unreadable_options_of_an_earlier_release_hold_nothing(harness, monkeypatch):
    with monkeypatch.context() as earlier:
        earlier.setattr(OptionTypes, "fault", lambda *_: None)
        await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"quota_volumes": "many"}})
        await harness.attach("one", "rbd", extraOptions={"target_port": "none"})
        await harness.drive()
    assert catalog.BACKEND_TYPES.fault(catalog.driver_section("RBD"), "target_port", "none")
    harness.writes.clear()
    await harness.drive()
    assert restarted(harness) == []
    for kind, name in ((CINDER, "cinder"), (BACKEND, "one")):
        assert (await harness.condition(kind, name, "Ready"))[0] == "True"


async def test_a_stored_noauth_is_dropped_and_reported(harness):
    before = await harness.names(CONFIG_MAP)
    await harness.edit(CINDER, "cinder", extraConfig={"DEFAULT": {"auth_strategy": "noauth"}})
    await harness.drive()
    assert await harness.names(CONFIG_MAP) == before
    assert (await harness.condition(CINDER, "cinder", "ExtraConfigHealthy"))[0] == "False"
