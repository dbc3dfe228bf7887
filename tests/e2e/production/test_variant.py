"""The production example on RabbitMQ 4.3, which refuses what 4.0 only deprecates, and with a token cache in Cinder."""

import pytest
from tests.e2e.cinder.deployment import session
from tests.e2e.production.deployment import production_site
from tests.e2e.production.failures import freeze_and_resume, kill_and_restart
from tests.e2e.production.load import running_load
from tests.real.clusters import RABBITMQ_4_3

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(2400)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with production_site(tmp_path_factory.mktemp("production"), RABBITMQ_4_3, token_cache=True) as deployed:
        yield deployed


async def test_each_node_is_killed_and_one_is_frozen(site):
    print("RabbitMQ", site.brokers[0].run("rabbitmqctl", "version"))

    async with session(site) as api, running_load(api) as load:
        for broker in site.brokers:
            await kill_and_restart(load, broker)
        await freeze_and_resume(load, site.brokers[0])

        assert await load.accepted_statuses() == {"available"}


async def test_cinder_survives_a_lost_token_cache(site):
    async with session(site) as api, running_load(api) as load:
        await kill_and_restart(load, site.caches[0])
        await freeze_and_resume(load, site.caches[1])

        assert not [item for item in load.attempts if item.error]
