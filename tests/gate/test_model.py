"""Run the model of the gate with seeded random steps, and replay the sequences that once broke it."""

from functools import partial

import pytest
from hypothesis import HealthCheck, Phase, settings
from hypothesis.stateful import run_state_machine_as_test
from tests.gate.model import Gate
from tests.gate.sites import SITES, Database, Directory, Export, ExternalDirectory, Provider, PublicEndpoint

from moorage.core.meta import key_of

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.mark.parametrize("site", SITES)
@pytest.mark.parametrize("examples", [4, pytest.param(150, marks=[pytest.mark.soak, pytest.mark.timeout(3600)])])
@pytest.mark.sample(2)
def test_random_steps(site, examples):
    """Shrinking would take many minutes, and the sequences are short."""
    limits = settings(
        max_examples=examples, stateful_step_count=10, phases=[Phase.generate], suppress_health_check=list(HealthCheck)
    )
    run_state_machine_as_test(partial(Gate, site), settings=limits)


@pytest.mark.parametrize(
    ("site", "steps"),
    [
        (PublicEndpoint, "mistype_address toggle_change_of_ids toggle_outage force"),
        (Directory, "mistype_address toggle_unusable_edit toggle_outage toggle_unusable_edit"),
        (Directory, "mistype_address toggle_outage remove_access"),
        (Directory, "toggle_change_of_ids mistype_address force"),
        (Directory, "mistype_password remove_access"),
        (Directory, "rotate_server_first rotate_secret_first"),
        (Directory, "toggle_lost_line remove_access toggle_outage toggle_outage state_default"),
        (ExternalDirectory, "toggle_lost_line remove_access toggle_outage toggle_outage state_default"),
        (Directory, "toggle_hidden_group toggle_outage toggle_change_of_ids exclude_leaver toggle_outage"),
        (Directory, "toggle_outage toggle_lost_line toggle_lost_line toggle_outage toggle_lost_line"),
        (Directory, "toggle_outage toggle_hidden_group toggle_hidden_group toggle_outage"),
        (ExternalDirectory, "state_default toggle_lost_line toggle_lost_line"),
        (ExternalDirectory, "toggle_hidden_group mistype_address toggle_outage exclude_leaver toggle_outage"),
        (ExternalDirectory, "toggle_hidden_group toggle_outage toggle_change_of_ids toggle_outage"),
        (ExternalDirectory, "toggle_hidden_group good_edit force"),
        (ExternalDirectory, "rotate_server_first rotate_secret_first"),
        (Provider, "mistype_address toggle_change_of_ids toggle_outage toggle_change_of_ids"),
        (Provider, "toggle_change_of_ids remove_access"),
        (Provider, "mistype_password toggle_unusable_edit toggle_outage toggle_unusable_edit"),
        (Provider, "toggle_lost_condition remove_team remove_access toggle_lost_condition good_edit"),
        (Provider, "mistype_address toggle_lost_condition toggle_change_of_ids remove_team force"),
        (Database, "mistype_address toggle_unusable_edit toggle_outage toggle_unusable_edit"),
        (Database, "rotate_server_first rotate_secret_first"),
        (Export, "mistype_address toggle_outage toggle_unusable_edit"),
    ],
)
def test_known_sequence(site, steps):
    gate = Gate(site)
    try:
        for step in steps.split():
            getattr(gate, step)()
    finally:
        gate.teardown()


@pytest.mark.parametrize("site", SITES)
def test_hold_of_the_previous_release_survives_an_upgrade_during_an_outage(site):
    gate = Gate(site)
    try:
        gate.mistype_address()
        key = key_of(gate.run(gate.site.stored()))
        client = gate.site.harness.client
        gate.run(client.patch(site.resource, key, {"status": {"rejections": None}}, subresource="status"))

        gate.toggle_outage()

        assert gate.served != gate.declared
    finally:
        gate.teardown()
