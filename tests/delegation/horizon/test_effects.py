"""A user's steps in the panel take effect at a real Glance and in a real Heat."""

from asyncio import to_thread
from contextlib import asynccontextmanager
from time import monotonic

import pytest
from keystoneauth1.exceptions import Unauthorized
from keystoneauth1.session import Session
from tests.delegation.bounds import SERVICE_BOUND
from tests.delegation.deadlines import keep_using, status
from tests.delegation.horizon.panel import Panel, horizon_with_panel
from tests.real import environments, glance
from tests.real.chromium import chromium, profile
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.heat_deployment import HeatDeployment, Stack
from tests.real.keystone import PASSWORD

from moorage_auth.plugins import OnBehalfOf

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]
GLANCE_CONF = """\
[paste_deploy]
config_file = {paste}
[delegation_auth]
public_endpoint = {url}
service_types = image
"""


@asynccontextmanager
async def logged_in(folder, cloud, delegation_url, user):
    """Start Horizon and a browser, and yield the user's panel."""
    files = {"local_settings.d/_50_test.py": f"MOORAGE_DELEGATION_URL = {delegation_url!r}\n"}

    with horizon_with_panel(folder / "horizon", cloud.url, files) as url:
        async with chromium() as browser, profile(browser) as page:
            await page.set_viewport_size({"width": 1280, "height": 900})
            panel = Panel(page, url)
            await panel.log_in(user.name, PASSWORD)
            yield panel


@pytest.fixture
def images_url(service, cloud, tmp_path):
    """The images of a Glance that has Moorage's filter, with default options."""
    venv = glance.environment()
    plugins = environments.install_moorage_auth(venv, tmp_path / "plugins")

    stock = (venv / "etc/glance/glance-api-paste.ini").read_text()
    paste = tmp_path / "glance-api-paste.ini"
    paste.write_text(stock.replace("keystonemiddleware.auth_token:", "moorage_auth.middleware:"))

    conf = GLANCE_CONF.format(paste=paste, url=service.public)
    with glance.glance(tmp_path / "glance", cloud.authtoken_options, conf, PYTHONPATH=str(plugins)) as url:
        yield f"{url}/v2/images"


def start_operation(service, user):
    """The session with which Heat acts for the user."""
    dev = service.directory / "dev"
    svid = {"svid_cert": f"{dev}/heat.pem", "svid_key": f"{dev}/heat.key", "bundle": f"{dev}/ca.pem"}
    return Session(OnBehalfOf(service.internal, token=user.token, domain_id=user.domain_id, **svid))


async def renew(operation):
    operation.invalidate()
    return await to_thread(operation.get_token)


async def test_end_operations_stops_a_running_operation_at_glance(service, cloud, images_url, tmp_path):
    user = cloud.user("member")
    colleague = cloud.user("member", project_id=user.project_id)
    operation, other_operation = start_operation(service, user), start_operation(service, colleague)
    first, current, others = await renew(operation), await renew(operation), await renew(other_operation)
    assert first != current

    async with logged_in(tmp_path, cloud, service.public, user) as panel:
        await panel.fill_form("End Operations", "heat")
        assert [await status(images_url, token) for token in (others, first, current)] == [200] * 3

        async with panel.page.expect_response(lambda response: response.request.method == "POST"):
            await panel.submit_button.click()
        deadline = monotonic() + SERVICE_BOUND

        await keep_using(images_url, revoked=[current], valid=[others], until=deadline)
        assert [await status(images_url, token) for token in (current, first)] == [401, 401]

    with pytest.raises(Unauthorized, match="ended this operation"):
        await renew(operation)

    assert await status(images_url, await renew(other_operation)) == 200
    assert await status(images_url, user.token) == 200


@pytest.fixture
def heat(tmp_path):
    """Heat on grants, with trusts forbidden. It changes Keystone's catalog and policy, so it has its own."""
    with running_cloud(tmp_path / "keystone") as cloud, (site := HeatDeployment(tmp_path, cloud)).servers():
        site.forbid_trusts()
        site.use_grants()
        site.heat.start()
        yield site


@pytest.mark.acceptance
async def test_a_stack_stops_scaling_once_its_grant_is_revoked(heat, tmp_path):
    """Each step of scaling adds one image to the project."""
    web, database = Stack(heat, "web", heat.alice), Stack(heat, "database", heat.alice)
    for stack in (web, database):
        stack.create().raise_for_status()
    webhook = web.webhook()

    async with logged_in(tmp_path, heat.cloud, f"http://{heat.public_address}", heat.alice) as panel:
        rows = await panel.rows()
        [grant_id] = [id for id, row in rows.items() if "Heat stack web" in row["Description and ID"]]

        assert web.scale_up(webhook).ok
        assert heat.image_count(heat.alice) == 1

        await panel.revoke(grant_id)

    assert web.scale_up(webhook).status_code == 403
    assert heat.image_count(heat.alice) == 1

    assert database.scale_up().ok
    assert heat.image_count(heat.alice) == 2

    stopped = web.show()
    assert stopped["stack_status"] == "CHECK_FAILED"
    assert grant_id in stopped["stack_status_reason"]
