"""The panel in real Horizon and Chromium. The first test runs in CI, on the newest Horizon."""

import asyncio
import re
import uuid
from contextlib import AsyncExitStack, ExitStack
from datetime import UTC, datetime, time, timedelta
from time import monotonic
from zoneinfo import ZoneInfo

import pytest
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from playwright.async_api import expect
from tests.delegation.harness import RecordingProxy, without_grace
from tests.delegation.horizon.panel import PATH, Panel, horizon_with_panel
from tests.delegation.proxy_responses import PROXY_RESPONSES
from tests.delegation.workloads import harness as workloads
from tests.real.chromium import chromium, profile
from tests.real.horizon import LOCK
from tests.real.keystone import PASSWORD

from moorage.delegation.store.base import Transaction

pytestmark = pytest.mark.e2e
OLDEST = LOCK.with_name("horizon-oldest.txt")
MARKUP = "<b>bold</b> &amp; {$ 6+7 $}"
AS_TEXT = "<b>bold</b> &amp; {% 6+7 %}"
"""Horizon replaces the delimiters of AngularJS expressions."""
PAGE_SIZE = 5
SETTINGS = """\
MOORAGE_DELEGATION_URL = {url!r}
OPENSTACK_KEYSTONE_MULTIDOMAIN_SUPPORT = True
API_RESULT_PAGE_SIZE = {page_size}
"""


def on_releases(newest_marks=pytest.mark.acceptance):
    newest = pytest.param(LOCK, id="newest", marks=newest_marks)
    return pytest.mark.parametrize("lock", [newest, pytest.param(OLDEST, id="oldest", marks=pytest.mark.acceptance)])


@pytest.fixture
async def api(service):
    """Stands between Horizon and the service, to record requests and to simulate failures."""
    proxy = RecordingProxy(service.public, service.session)
    async with RawTestServer(proxy.handle) as server:
        proxy.url = str(server.make_url(""))
        yield proxy


@pytest.fixture
def page_size():
    return PAGE_SIZE


@pytest.fixture
async def log_in(cloud, api, lock, page_size, tmp_path):
    files = {"local_settings.d/_50_test.py": SETTINGS.format(url=api.url, page_size=page_size)}
    with ExitStack() as servers:
        url = servers.enter_context(horizon_with_panel(tmp_path / "horizon", cloud.url, files, lock))
        async with chromium() as browser, AsyncExitStack() as profiles:

            async def log_in(user, domain="Default"):
                panel = Panel(await profiles.enter_async_context(profile(browser)), url)
                await panel.page.set_viewport_size({"width": 1280, "height": 900})
                await panel.log_in(user.name, PASSWORD, domain)
                return panel

            yield log_in


async def backdate(service, grant, **ages):
    """Set times of a grant to so many minutes ago, and return its ID."""
    stored = await service.ctx.grants.get(grant["id"])
    times = {name: datetime.now(UTC) - timedelta(minutes=age) for name, age in ages.items()}
    transaction = Transaction()
    await service.ctx.grants.replace(transaction, stored, stored.model_copy(update=times))
    assert await service.ctx.store.commit(transaction)
    return grant["id"]


@on_releases(newest_marks=())
async def test_a_user_creates_sees_and_revokes_a_grant(service, cloud, log_in, lock):
    await service.set_policy(display_name=MARKUP)
    user = cloud.user("member", "operator", project_id=cloud.create("project", name=f"{MARKUP} {lock.stem}"))
    await service.grant(cloud.bob)
    day = f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%d}"
    panel = await log_in(user)
    assert await panel.rows() == {}

    await panel.fill_form("Create Grant", AS_TEXT, "member", description=MARKUP, expires_on=day)
    await panel.page.locator("input[name=services][value=image]").check()
    assert AS_TEXT in await panel.page.locator(".modal p").inner_text()
    await panel.follow(panel.submit_button)

    [(grant_id, row)] = (await panel.rows()).items()
    expected = {
        "Service": AS_TEXT,
        "Project": f"{AS_TEXT} {lock.stem}",
        "Description and ID": f"{AS_TEXT}\n{grant_id}",
        "Acts For": user.name,
        "Roles": "member (only image)",
    }
    expected |= {"Expires": f"{day} 00:00 UTC", "Last Used": "Never", "Status": "Active"}
    assert expected.items() <= row.items()
    assert AS_TEXT in await panel.messages("success")
    assert grant_id in await panel.messages("success")
    assert row["Created"] == f"{(await service.ctx.grants.get(grant_id)).created_at:%Y-%m-%d %H:%M} UTC"
    grant = {"id": grant_id, "domain_id": "default"}
    assert (await service.redeem(grant))["scope"] == "member reader"
    assert (await service.redeem(grant)).claims["aud"] == ["openstack-apis:default:image"]

    question = await panel.revoke(grant_id)
    assert grant_id in question
    assert AS_TEXT in question

    assert await panel.rows() == {}
    assert (await service.redeem(grant)).error == (400, "invalid_grant")


@on_releases()
async def test_a_confirmed_grant_is_revoked_whatever_the_table_shows(service, cloud, log_in):
    user = cloud.user("member")
    moved, typed, hidden, gone, other = [await service.grant(user) for _ in range(PAGE_SIZE)]
    panel = await log_in(user)

    await panel.page.fill(".table_search input[type=text]", "not applied")
    await panel.revoke(typed["id"])
    assert typed["id"] in await panel.messages("success")

    await panel.ask_to_revoke(gone["id"], other["id"])
    await service.delete(gone, token=user.token)
    await panel.confirm()
    assert other["id"] in await panel.messages("success")
    assert gone["id"] in await panel.messages("warning")
    assert gone["id"] not in await panel.messages("success")

    tab = Panel(await panel.page.context.new_page(), panel.url)
    await tab.open()
    await panel.ask_to_revoke(hidden["id"])
    assert await tab.filter("Project", "another") == set()
    await panel.confirm()
    assert hidden["id"] in await panel.messages("success")

    await panel.filter("Project", "")
    await panel.ask_to_revoke(moved["id"])
    for _ in range(PAGE_SIZE):
        await service.grant(user)
    await panel.confirm()
    assert moved["id"] in await panel.messages("success")

    assert await service.ctx.grants.get_many([grant["id"] for grant in (moved, typed, hidden, other)]) == []


@on_releases()
async def test_a_date_is_in_each_users_own_time_zone(service, cloud, log_in):
    # These zones are 25 hours apart, so the western user's tomorrow has always begun for the eastern user.
    east, west = ZoneInfo("Pacific/Kiritimati"), ZoneInfo("Pacific/Pago_Pago")
    panels = {zone: await log_in(cloud.user("member")) for zone in (east, west)}
    for zone, panel in panels.items():
        await panel.set_time_zone(zone.key)

    for zone, other in ((east, west), (west, east)):
        panel = panels[zone]
        tomorrow = (datetime.now(zone) + timedelta(days=1, minutes=5)).date()
        await panel.fill_form("Create Grant", "heat", "member", expires_on=str(tomorrow))
        # Leave the other user's zone in each of Horizon's threads.
        await asyncio.gather(*(panels[other].page.request.get(f"{panel.url}/settings/") for _ in range(16)))
        await panel.follow(panel.submit_button)

        [(grant_id, row)] = (await panel.rows()).items()
        assert (await service.ctx.grants.get(grant_id)).expires_at == datetime.combine(tomorrow, time(), zone)
        assert row["Expires"].startswith(f"{tomorrow} 00:00")


@on_releases()
@without_grace
async def test_the_status_explains_why_a_grant_does_not_work(service, cloud, log_in):
    user = cloud.user("member", "operator")
    used = await service.grant(user, roles=[{"name": "member"}])
    lost = await service.grant(user, roles=[{"name": "operator"}])
    user.unassign("operator")
    assert [(await service.redeem(grant)).status for grant in (used, lost)] == [200, 403]
    await service.update(enabled=False)

    rows = await (await log_in(user)).rows()

    assert rows[used["id"]]["Status"].startswith("Paused")
    assert rows[used["id"]]["Service"] == "heat"
    assert rows[used["id"]]["Last Used"] != "Never"
    assert "lost these roles" in rows[lost["id"]]["Status"]


@on_releases()
async def test_members_see_all_workload_grants_and_revoke_their_own(start, cloud, log_in):
    grantor = cloud.user("member")
    member = cloud.user("member", project_id=grantor.project_id)
    manager = cloud.user("manager", project_id=grantor.project_id)
    # Horizon calls another node on the same store, on which workloads are turned off.
    node = await start(workloads=workloads.CEILING)
    grantee = workloads.Issuer(subject=MARKUP).grantee()
    other = (await workloads.grant(node, grantor, grantee))["id"]
    own = (await workloads.grant(node, member, grantee))["id"]

    leaver = cloud.user("member", project_id=grantor.project_id)
    job = workloads.Issuer()
    orphaned = (await workloads.grant(node, leaver, job.grantee("deploy")))["id"]
    leaver.unassign("member")
    assert (await workloads.log_in(node, leaver.project_id, job, "deploy")).status == 401

    panel = await log_in(member)

    row = (await panel.rows())[other]
    assert row["Description and ID"] == f"{other}\nIssuer: {workloads.CLUSTER}\nSubject: {AS_TEXT}"
    assert (row["Service"], row["Acts For"]) == ("Workload csi", grantor.name)
    assert row["Status"] == "Paused: grants to workloads are turned off"
    assert await panel.controls(other) == (0, 0)
    assert await panel.controls(own) == await panel.controls(orphaned) == (1, 1)
    table = await panel.page.locator("table").bounding_box()
    assert table["x"] + table["width"] <= 1280

    await panel.revoke(own)
    assert f"remain: {other} from {grantor.name} (Paused" in await panel.messages("warning")
    assert own not in await panel.messages("warning")

    panel = await log_in(manager)
    await panel.revoke(other)
    assert "No grant of the workload csi remains" in await panel.messages("info")
    assert await node.ctx.grants.get_many([own, other]) == []


@on_releases()
async def test_a_partial_view_never_reports_that_a_workload_has_no_grant(start, cloud, api, log_in):
    async def fail_the_next_list():
        if await node.ctx.grants.get(single) is None:
            api.respond("/v4/service-grants", 503, {})

    grantor = cloud.user("member")
    former_member = cloud.user("member", "reader", project_id=grantor.project_id)
    node = await start(workloads=workloads.CEILING)
    grantee = workloads.Issuer().grantee()
    await workloads.grant(node, grantor, grantee)
    shared = (await workloads.grant(node, former_member, grantee))["id"]
    single = (await workloads.grant(node, former_member, grantee | {"name": "deploy"}))["id"]
    former_member.unassign("member")
    panel = await log_in(former_member)

    await panel.revoke(shared)
    assert "csi may have grants from other users" in await panel.messages("warning")

    api.hooks[single] = fail_the_next_list
    await panel.revoke(single)
    assert "deploy may have other grants" in await panel.messages("warning")


@on_releases()
async def test_a_manager_tells_grants_apart_on_a_laptop(service, start, cloud, log_in):
    long_name = uuid.uuid4().hex * 2
    cloud.roles[long_name] = cloud.create("role", name=long_name)
    manager = cloud.user("manager", project_id=cloud.create("project", name=long_name))
    user = cloud.user(long_name, name=long_name, project_id=manager.project_id)
    await service.register("aodh")
    own = await service.grant(manager, "aodh")
    paused = await service.grant(user, description="x" * 255)
    user.unassign(long_name)
    await (await start(delegation={"grace_period": 3600})).redeem(paused)

    panel = await log_in(manager)

    row = (await panel.rows())[paused["id"]]
    assert row["Acts For"] == long_name
    assert row["Status"].startswith("Paused")
    table = await panel.page.locator("table").bounding_box()
    assert table["x"] + table["width"] <= 1280

    assert await panel.filter("User", long_name) == {paused["id"]}
    assert await panel.filter("Service", "Aodh") == {own["id"]}
    assert await panel.filter("Status", "Paused") == {paused["id"]}
    assert await panel.filter("Project", long_name) == {own["id"], paused["id"]}


@on_releases()
async def test_the_form_follows_the_limits_of_the_service(service, cloud, log_in):
    await service.set_policy(max_roles=[{"name": "member"}], max_grant_lifetime=3 * 86400, max_grants_per_project=1)
    await service.register("unlimited")
    user = cloud.user("member", "operator")
    await service.grant(user)
    panel = await log_in(user)

    await panel.fill_form("Create Grant", "unlimited", "member", "operator")
    await panel.page.select_option(".modal #id_service", label="heat")
    assert not await panel.page.locator(".modal").get_by_text("operator", exact=True).is_visible()
    await panel.submit_button.click()

    assert "limit of 1" in await panel.page.locator(".modal .alert-danger").inner_text()
    assert not await panel.page.locator(".modal").get_by_text("operator", exact=True).is_visible()

    await panel.page.locator("#id_expires_on").fill(str(datetime.now(UTC).date() + timedelta(days=9)))
    await panel.submit_button.click()

    await expect(panel.page.locator(".modal .has-error")).to_contain_text("must end by", timeout=30_000)

    await panel.page.locator("#id_expires_on").fill(str(datetime.now(UTC).date() - timedelta(days=1)))
    await panel.submit_button.click()

    await expect(panel.page.locator(".modal .has-error")).to_contain_text("tomorrow", timeout=30_000)


@on_releases()
async def test_a_user_ends_the_operations_of_a_service(service, cloud, log_in):
    user = cloud.user("member")
    chain = await service.exchange(user.token)
    panel = await log_in(user)

    await panel.fill_form("End Operations", "heat")
    await panel.follow(panel.submit_button)

    assert (await service.renew(chain.token)).error == (400, "invalid_grant")


@on_releases()
async def test_administrators_see_and_revoke_the_grants_in_their_scope(service, cloud, log_in):
    name = f"corp-{service.client_ids['heat']}"
    domain = cloud.create("domain", name=name)
    first, second, domain_admin = (cloud.user("member", domain_id=domain) for _ in range(3))
    project_admin = cloud.user("manager", domain_id=domain, project_id=first.project_id)
    domain_admin.assign("manager", on=f"domains/{domain}")
    in_project, in_domain, _ = [(await service.grant(user))["id"] for user in (first, second, cloud.bob)]

    panel = await log_in(project_admin, name)
    assert set(await panel.rows()) == {in_project}
    await panel.page.goto(f"{panel.url}{PATH}domain/")
    assert await panel.rows() == {}
    await panel.open()
    await panel.revoke(in_project)

    panel = await log_in(domain_admin, name)
    await panel.follow(panel.page.get_by_role("link", name="Domain's Grants"))
    assert set(await panel.rows()) == {in_domain}
    for project_id, expected in ((first.project_id, set()), (second.project_id, {in_domain})):
        assert await panel.filter("Project ID", project_id) == expected
    await panel.revoke(in_domain)

    assert await service.ctx.grants.get_many([in_project, in_domain]) == []


@on_releases()
async def test_pages_are_newest_first_and_take_two_requests(service, cloud, api, log_in):
    user = cloud.user("member")
    created = [await backdate(service, await service.grant(user), created_at=age) for age in range(2 * PAGE_SIZE + 1)]
    panel = await log_in(user)
    pages = [list(await panel.rows())]
    for link in ("Next", "Next", "Prev"):
        await panel.follow(panel.page.get_by_role("link", name=link).first)
        pages.append(list(await panel.rows()))

    assert pages[0] + pages[1] + pages[2] == created
    assert pages[3] == pages[1]
    assert api.paths == ["/v4/delegatable-services", "/v4/service-grants"] * len(pages)


@on_releases()
async def test_an_outage_gives_a_message(service, cloud, api, log_in):
    async def maintenance_page():
        return web.Response(text="<h1>Maintenance</h1>", content_type="text/html")

    user = cloud.user("member")
    grant = await service.grant(user)
    panel = await log_in(user)

    api.hooks[grant["id"]] = maintenance_page
    await panel.revoke(grant["id"])
    assert re.search("still be active.*unavailable", await panel.messages("danger"))
    assert await panel.messages("success") == ""

    for fail in (lambda: api.hooks.update({"/v4": maintenance_page}), lambda: api.respond("/v4", 503, {})):
        fail()
        for path in ("", "create/", "end_operations/"):
            assert (await panel.page.goto(panel.url + PATH + path)).status == 200
            assert "unavailable" in await panel.messages("danger")
            assert await panel.page.locator(".alert-danger").count() == 1

        await panel.open()
        assert "could not be loaded" in await panel.page.locator("table").inner_text()


@on_releases()
async def test_an_outage_gives_one_message_and_keeps_the_input(service, cloud, api, log_in):
    user = cloud.user("member", "operator")
    grant = await service.grant(user)
    panel = await log_in(user)
    errors = panel.page.locator(".alert-danger:visible")
    day = f"{datetime.now(UTC) + timedelta(days=3):%Y-%m-%d}"

    await panel.fill_form("Create Grant", "heat", "operator", description="kept", expires_on=day)
    api.respond("/v4", 503, {})
    await panel.submit_button.click()
    await expect(errors).to_have_text([re.compile("unavailable")], timeout=15_000)

    api.hooks.clear()
    await panel.follow(panel.page.locator(".modal:visible input[type=submit]"))
    [row] = [row for id, row in (await panel.rows()).items() if id != grant["id"]]
    assert (row["Service"], row["Roles"], row["Expires"]) == ("heat", "operator", f"{day} 00:00 UTC")
    assert row["Description and ID"].startswith("kept")
    await expect(errors).to_have_count(0)

    api.respond("/v4", 503, {})
    for action in ("Create Grant", "End Operations"):
        await panel.page.get_by_role("link", name=action).click()
        await expect(errors).to_have_text([re.compile("unavailable")], timeout=15_000)
        await panel.page.locator(".modal .cancel").click()
        await expect(panel.page.locator(".modal")).to_have_count(0)

    await panel.revoke(grant["id"])
    await expect(errors).to_have_text([re.compile("still be active.*unavailable")])

    api.hooks.clear()
    await panel.open()
    assert await panel.messages("danger") == ""


@on_releases()
async def test_submitting_again_after_a_lost_response_creates_one_grant(service, cloud, api, log_in):
    async def lose_response(route):
        await route.fetch()
        await route.abort()

    panel = await log_in(cloud.user("member"))
    submit = panel.page.locator(".modal:visible input[type=submit]")
    error = panel.page.locator(".modal:visible .alert-danger")
    await panel.fill_form("Create Grant", "heat", "member", description="first")

    api.respond("/v4/service-grants", 504, {}, once=True)
    await submit.click()
    await expect(error).to_contain_text("unavailable", timeout=15_000)

    await panel.page.route("**/create/", lose_response, times=1)
    async with panel.page.expect_event("requestfailed"):
        await submit.click()
    await expect(panel.page.locator(".modal")).to_have_count(0)

    await panel.fill_form("Create Grant", "heat", "member", description="first")
    await panel.follow(submit)
    assert len(await panel.rows()) == 1

    await panel.fill_form("Create Grant", "heat", "member", description="second")
    api.respond("/v4/service-grants", 504, {}, once=True)
    await submit.click()
    await expect(error).to_contain_text("unavailable", timeout=15_000)

    await panel.page.fill(".modal:visible #id_description", "edited")
    await submit.click()
    await expect(error).to_contain_text("already created", timeout=15_000)
    await panel.open()
    assert len(await panel.rows()) == 2


@on_releases()
async def test_a_description_is_kept_as_pasted_or_refused_with_a_message(service, cloud, log_in):
    panel = await log_in(cloud.user("member"))
    dialog = panel.page.locator(".modal:visible")
    description, submit = dialog.locator("#id_description"), dialog.locator("input[type=submit]")
    await panel.fill_form("Create Grant", "heat", "member")

    for text, message in (("x" * 300, "at most 255"), ("a\u202eb", "Description: must not contain control")):
        await description.clear()
        await panel.page.keyboard.insert_text(text)
        await submit.click()
        await expect(dialog).to_contain_text(message, timeout=15_000)
        await expect(description).to_have_value(text)

    text = "10\u00a0GB\u3000\U0001f469\u200d\U0001f4bb"
    await description.fill(text)
    await panel.follow(submit)
    [(grant_id, row)] = (await panel.rows()).items()
    assert row["Description and ID"] == f"{text}\n{grant_id}"


@on_releases()
async def test_a_filter_finds_the_rows_that_show_a_name(start, service, cloud, log_in):
    old_name, new_name = uuid.uuid4().hex, f"{uuid.uuid4().hex[:8]}  {MARKUP}"
    user = cloud.user("member", project_id=cloud.create("project", name=old_name))
    await service.register("aodh")
    await service.update("aodh", delegation={"display_name": "heat"})
    node = await start(workloads=workloads.CEILING)
    grants = [await service.grant(user), await service.grant(user, "aodh")]
    grants.append(await workloads.grant(node, user, workloads.Issuer().grantee()))
    heat, aodh, csi = (grant["id"] for grant in grants)
    cloud.update("project", user.project_id, name=new_name)
    panel = await log_in(user)
    rows = await panel.rows()

    assert await panel.filter("Project", rows[heat]["Project"]) == {heat, aodh, csi}
    assert await panel.filter("Project", old_name) == set()
    for grant_id, row in rows.items():
        assert await panel.filter("Service", row["Service"]) == {grant_id}
    assert await panel.filter("Service", "heat") == {heat, aodh}
    assert await panel.filter("Service", "csi") == {csi}
    assert await panel.filter("Service", "another csi") == set()

    for field, text, hint in (("Service", "hea", "whole name"), ("Project ID", "my lab", "search by name")):
        assert await panel.filter(field, text) == set()
        assert hint in await panel.page.locator("table").inner_text()
        assert await panel.messages("danger") == ""


@on_releases()
async def test_a_status_is_chosen_from_a_list(service, cloud, log_in):
    user = cloud.user("member")
    active = (await service.grant(user))["id"]
    expired = await backdate(service, await service.grant(user), expires_at=1)
    panel = await log_in(user)
    assert (await panel.rows())[expired]["Status"] == "Expired"

    choices = await panel.page.locator(".table_search option").all_text_contents()
    assert sum("Status" in choice for choice in choices) == 3

    await panel.filter("Project", "left in the box")
    for status, expected in (("Active", {active}), ("Paused", set()), ("Disabled or Expired", {expired})):
        assert await panel.filter("Status", status) == expected
        assert await panel.messages("danger") == ""
        await expect(panel.page.locator(".table_search input[type=text]")).to_be_hidden()


@on_releases()
async def test_the_status_and_the_actions_stay_on_a_narrow_screen(service, cloud, log_in, tmp_path):
    user = cloud.user("member")
    grant = await service.grant(user, description="Heat stack web")
    await service.update(enabled=False)
    panel = await log_in(user)

    for width in (1280, 1200, 1024, 800, 375):
        await panel.page.set_viewport_size({"width": width, "height": 900})
        await panel.page.screenshot(path=tmp_path / f"{width}.png")
        for button in await panel.page.locator(".actions_column .btn, .table_actions .btn").all():
            await expect(button).to_be_in_viewport(ratio=0.99)
        for cell in await panel.page.locator("tr[data-object-id] td").all():
            await expect(cell).to_be_in_viewport(ratio=0.99)

    await panel.revoke(grant["id"])
    assert await panel.rows() == {}


@on_releases()
async def test_a_long_name_wraps_between_words(service, cloud, log_in, tmp_path):
    name = f"Telecommunications infrastructure-preproduction {uuid.uuid4().hex[:8]}"
    user = cloud.user("member", project_id=cloud.create("project", name=name))
    await service.grant(user, description="A description that asks for much of the table's width. " * 4)
    panel = await log_in(user)
    await panel.page.screenshot(path=tmp_path / "names.png")

    broken_words = await panel.page.get_by_role("cell", name=name).evaluate(
        r"""cell => {
            const text = cell.firstChild;
            return [...text.data.matchAll(/\w+/g)].filter(word => {
                const range = new Range();
                range.setStart(text, word.index);
                range.setEnd(text, word.index + word[0].length);
                return range.getClientRects().length > 1;
            }).map(word => word[0]);
        }"""
    )
    assert broken_words == []


async def another_tab(panel):
    return Panel(await panel.page.context.new_page(), panel.url)


@on_releases()
@pytest.mark.parametrize("logs_in_again", [True, False], ids=["new session", "ended session"])
async def test_a_request_from_an_earlier_session_gives_an_error(service, cloud, log_in, logs_in_again):
    user = cloud.user("member")
    grant = await service.grant(user)
    panel = await log_in(user)
    form = await another_tab(panel)
    await form.page.goto(f"{panel.url}{PATH}end_operations/")
    await form.wait_for_scripts()
    await form.page.select_option("#id_service", label="heat")
    dialog = await another_tab(panel)
    await dialog.open()
    await dialog.fill_form("End Operations", "heat")

    tab = await another_tab(panel)
    await tab.open()
    await tab.log_out()
    if logs_in_again:
        await tab.log_in(user.name, PASSWORD, "Default")

    await panel.ask_to_revoke(grant["id"])
    for page, button in (
        (panel.page, ".modal .btn-danger"),
        *((tab.page, "input[type=submit]") for tab in (dialog, form)),
    ):
        await page.locator(button).click()
        await expect(page.locator(".alert-danger:visible")).to_contain_text("may still be active", timeout=15_000)
        await expect(page.locator(".modal.loading:visible")).to_have_count(0)
    assert await service.state(grant) == "enabled"

    await panel.open()
    if not logs_in_again:
        await panel.log_in(user.name, PASSWORD, "Default")
    await panel.revoke(grant["id"])
    assert await panel.rows() == {}


@on_releases()
async def test_a_form_works_on_a_page_of_its_own(service, cloud, api, log_in):
    user = cloud.user("member")
    chain = await service.exchange(user.token)
    panel = await log_in(user)
    await panel.page.goto(f"{panel.url}{PATH}create/")
    await panel.wait_for_scripts()
    submit = panel.page.locator("input[type=submit]")

    await panel.page.select_option("#id_service", label="heat")
    await submit.click()
    await expect(panel.page.locator(".has-error")).to_contain_text("required", timeout=15_000)

    await panel.page.get_by_text("member", exact=True).click()
    await panel.follow(submit)
    assert len(await panel.rows()) == 1

    await panel.page.goto(f"{panel.url}{PATH}end_operations/")
    await panel.wait_for_scripts()
    await panel.page.select_option("#id_service", label="heat")
    await panel.follow(submit)
    assert (await service.renew(chain.token)).error == (400, "invalid_grant")


@on_releases()
async def test_the_status_is_what_a_redemption_would_find(service, cloud, proxy, log_in):
    user = cloud.user("member", "operator")
    home = user.project_id
    grants = {"reduced": await service.grant(user, roles=[{"name": "member"}, {"name": "operator"}])}
    projects = {name: cloud.create("project", name=uuid.uuid4().hex) for name in ("left", "disabled", "deleted")}
    for name, project_id in projects.items():
        user.assign("member", on=f"projects/{project_id}")
        token = user.login({"project": {"id": project_id}})
        grants[name] = await service.grant(user, project_id=project_id, token=token, roles=[{"name": "member"}])
    ids = {name: grant["id"] for name, grant in grants.items()}

    user.assign("operator", on=f"projects/{home}", method="DELETE")
    user.assign("member", on=f"projects/{projects['left']}", method="DELETE")
    cloud.update("project", projects["disabled"], enabled=False)
    cloud.call("DELETE", f"/projects/{projects['deleted']}")
    panel = await log_in(user)

    rows = await panel.rows()
    assert (rows[ids["reduced"]]["Status"], rows[ids["reduced"]]["Roles"]) == (
        "Active",
        "member, operator (not usable)",
    )
    assert rows[ids["left"]]["Roles"] == "member (not usable)"
    for name, cause in (("left", "lacks these roles"), ("disabled", "is disabled"), ("deleted", "is missing")):
        assert re.match(f"Paused.*{cause}", rows[ids[name]]["Status"])
    assert await panel.filter("Status", "Paused") == {ids[name] for name in projects}
    assert await panel.filter("Status", "Active") == {ids["reduced"]}

    proxy.respond("/role_assignments", 503, {})
    await panel.filter("Project", "")
    assert {row["Status"].partition(":")[0] for row in (await panel.rows()).values()} == {"Unknown"}

    proxy.hooks.clear()
    assert [(await service.redeem(grant)).status for grant in grants.values()] == [200, 403, 403, 403]


@on_releases()
async def test_a_proxys_error_is_no_revocation(service, cloud, api, log_in):
    user = cloud.user("member")
    grant = await service.grant(user)
    panel = await log_in(user)

    for response in PROXY_RESPONSES.values():
        api.respond(grant["id"], *response, once=True)
        await panel.revoke(grant["id"])

        assert re.search("may still be active.*unavailable", await panel.messages("danger"))
        assert await panel.messages("warning") == await panel.messages("success") == ""
        await panel.open()


@on_releases()
async def test_a_hung_service_gives_an_error_within_30_seconds(service, cloud, api, log_in):
    async def hang():
        await is_repaired.wait()

    user = cloud.user("member")
    grant_ids = [(await service.grant(user))["id"] for _ in range(5)]
    panel = await log_in(user)
    is_repaired = asyncio.Event()
    api.hooks["/v4"] = hang

    await panel.ask_to_revoke(*grant_ids)
    started = monotonic()
    await panel.confirm()
    waited = monotonic() - started
    is_repaired.set()

    assert waited < 30
    assert re.search("1 grant may still be active.*4 grants may still", await panel.messages("danger"), re.DOTALL)


@on_releases()
async def test_the_form_explains_a_changed_project_and_a_distant_date(service, cloud, log_in):
    user = cloud.user("member")
    panel = await log_in(user)
    dialog = panel.page.locator(".modal:visible")
    submit = dialog.locator("input[type=submit]")
    await panel.fill_form("Create Grant", "heat", "member", expires_on="9999-12-31")

    await submit.click()
    await expect(dialog.locator(".has-error")).to_contain_text(re.compile("earlier day|must end by"), timeout=15_000)

    other = cloud.create("project", name=uuid.uuid4().hex)
    user.assign("member", on=f"projects/{other}")
    await (await another_tab(panel)).page.goto(f"{panel.url}/auth/switch/{other}/?next={PATH}")
    await dialog.locator("#id_expires_on").fill("")
    await submit.click()
    await expect(dialog.locator(".alert-danger")).to_contain_text("Your project has changed", timeout=15_000)

    await panel.open()
    assert await panel.rows() == {}


@on_releases()
@pytest.mark.parametrize("page_size", [20])
async def test_many_revocations_put_the_warning_first_and_give_a_count(service, cloud, api, log_in, tmp_path):
    user = cloud.user("member")
    grant_ids = [(await service.grant(user, description=f"Heat stack web-{n}"))["id"] for n in range(20)]
    panel = await log_in(user)
    await panel.page.set_viewport_size({"width": 1280, "height": 650})

    await panel.ask_to_revoke(*grant_ids)
    await expect(panel.page.locator(".modal .btn-danger")).to_be_in_viewport(ratio=0.99)
    await panel.page.screenshot(path=tmp_path / "confirmation.png", animations="disabled")
    question = await panel.page.locator(".modal .modal-body").inner_text()
    assert re.match(r"Whatever depends on .* cannot be undone\.\s+Selected grants: 20\s", question)

    api.respond(grant_ids[0], 503, {})
    await panel.confirm()
    await panel.page.screenshot(path=tmp_path / "outcome.png")
    error, success = await panel.page.locator(".messages .alert").all_text_contents()
    assert f"1 grant may still be active: {grant_ids[0]}" in error
    assert success.split() == ["Success:", "Revoked", "19", "grants."]
