"""The panel in a real Horizon, and a user's steps in it."""

from contextlib import contextmanager

from playwright.async_api import expect
from tests.real import environments
from tests.real.horizon import LOCK, environment, horizon

PATH = "/identity/service_grants/"
ENABLED = {"enabled/_3100_service_grants.py": "from moorage_auth.horizon.enabled import *\n"}


@contextmanager
def horizon_with_panel(folder, keystone_url, files, lock=LOCK):
    environments.install_moorage_auth(environment(lock), folder)
    with horizon(folder, keystone_url, ENABLED | files, lock=lock) as url:
        yield url


class Panel:
    def __init__(self, page, url):
        self.page, self.url = page, url

    async def log_in(self, name, password, domain=None):
        await self.page.goto(f"{self.url}/auth/login/?next={PATH}")
        if domain:
            field = self.page.locator("#id_domain")
            is_list = await field.evaluate("field => field.tagName == 'SELECT'")
            await (field.select_option(domain) if is_list else field.fill(domain))
        await self.page.fill("#id_username", name)
        await self.page.fill("#id_password", password)
        await self.follow(self.page.locator("#loginBtn"))

    async def log_out(self):
        await self.page.locator(".user-menu > .dropdown-toggle").click()
        await self.follow(self.page.get_by_text("Sign Out"))

    async def follow(self, control):
        async with self.page.expect_navigation():
            await control.click()
        await self.wait_for_scripts()

    async def open(self):
        response = await self.page.goto(self.url + PATH)
        await self.wait_for_scripts()
        return response

    async def wait_for_scripts(self):
        """Wait until Horizon handles clicks. jQuery starts Horizon's scripts from a timer, which can follow the load event."""
        await self.page.evaluate("() => new Promise(resolve => window.jQuery ? jQuery(() => resolve()) : resolve())")

    async def rows(self):
        """The text of each row's cells, by grant ID and column title."""
        return await self.page.evaluate(
            """() => {
                const titles = [...document.querySelectorAll("tr.table_column_header th")].map(th => th.innerText.trim());
                return Object.fromEntries([...document.querySelectorAll("tr[data-object-id]")].map(row => [
                    row.dataset.objectId,
                    Object.fromEntries([...row.cells].map((cell, at) => [titles[at], cell.innerText.trim()])),
                ]));
            }"""
        )

    async def messages(self, level):
        """`level` is `success`, `info`, `warning` or `danger`."""
        return " ".join(await self.page.locator(f".alert-{level}").all_text_contents())

    async def filter(self, field, text):
        """Return the IDs of the matching grants. A status is chosen, and any other value is typed."""
        choice = f"Status = {text}" if field == "Status" else f"{field} ="
        search = self.page.locator(".table_search")
        await search.locator(".dropdown-toggle").click()
        await search.locator(".dropdown-menu").get_by_text(choice, exact=True).click()
        await expect(search.locator(".dropdown-title")).to_have_text(choice)

        if field != "Status":
            await search.locator("input[type=text]").fill(text)
        await self.follow(self.page.get_by_role("button", name="Filter"))
        return set(await self.rows())

    async def fill_form(self, action, service, *roles, **fields):
        await self.page.get_by_role("link", name=action).click()
        await self.page.select_option(".modal #id_service", label=service)
        for role in roles:
            await self.page.locator(".modal").get_by_text(role, exact=True).click()
        for name, value in fields.items():
            await self.page.fill(f".modal #id_{name}", value)

    @property
    def submit_button(self):
        return self.page.locator(".modal input[type=submit]")

    async def controls(self, grant_id):
        """The numbers of Revoke buttons and of checkboxes in a grant's row."""
        row = self.page.locator(f'tr[data-object-id="{grant_id}"]')
        buttons = await row.get_by_role("button", name="Revoke Grant").count()
        return buttons, await row.locator("input[type=checkbox]").count()

    async def set_time_zone(self, zone):
        await self.page.goto(f"{self.url}/settings/")
        await self.wait_for_scripts()
        await self.page.select_option("#id_timezone", zone, force=True)
        await self.follow(self.page.locator("#main_content input[type=submit]"))
        await self.open()

    async def ask_to_revoke(self, *grant_ids):
        """Open the confirmation, with a row's own button or for several selected rows."""
        rows = [self.page.locator(f'tr[data-object-id="{grant_id}"]') for grant_id in grant_ids]
        if len(rows) == 1:
            await rows[0].get_by_role("button", name="Revoke Grant").click()
            return

        for row in rows:
            await row.locator(".multi_select_column label").click()
        await self.page.get_by_role("button", name="Revoke Grants").click()

    async def confirm(self):
        await self.follow(self.page.locator(".modal .btn-danger"))

    async def revoke(self, grant_id):
        """Return the text of the confirmation."""
        await self.ask_to_revoke(grant_id)
        question = await self.page.locator(".modal .modal-body").text_content()
        await self.confirm()
        return question
