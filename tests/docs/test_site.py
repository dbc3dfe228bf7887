"""`make docs` builds a site that works in a browser, without loading anything from other hosts."""

import re
import subprocess
import sys

import pytest
from tests.docs.commands import ROOT
from tests.real.chromium import chromium, profile
from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage import __version__

pytestmark = pytest.mark.e2e

REPOSITORY = "https://git.example.org/moorage"


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder, port = tmp_path_factory.mktemp("docs"), free_port()
    make = ["make", "docs", f"SITE={folder / 'site'}", f"REPOSITORY_URL={REPOSITORY}"]
    built = subprocess.run(make, cwd=ROOT, capture_output=True, text=True)
    assert built.returncode == 0, built.stderr
    argv = [sys.executable, "-m", "http.server", "--bind", "127.0.0.1", "--directory", "site", str(port)]
    with running(Command("site", argv, folder), port=port):
        yield f"http://127.0.0.1:{port}/"


async def test_links_search_and_diagram_work(site):
    async with chromium() as browser, profile(browser) as page:
        requested = []
        page.on("request", lambda request: requested.append(request.url))
        await page.goto(site)

        await page.locator("article").get_by_role("link", name="Architecture").click()
        await page.wait_for_function("document.querySelector('article img')?.naturalWidth > 0")

        await page.get_by_placeholder("Search").press_sequentially("regenerate client secret")
        await page.locator(".md-search-result__link[href*='pocketid-rotation']").first.click()
        await page.wait_for_url(re.compile("pocketid-rotation"))
        assert "Rotate a client's secret" in await page.locator("h1").inner_text()

    assert [url for url in requested if not url.startswith((site, "data:", "blob:"))] == []


@pytest.mark.acceptance
async def test_front_page_fits_and_monitoring_files_download(site):
    async with chromium() as browser, profile(browser) as page:
        await page.set_viewport_size({"width": 1366, "height": 768})
        await page.goto(site)

        assert __version__ in await page.locator(".md-header__title").inner_text()
        assert await page.locator(f"footer a[href='{REPOSITORY}']").count() == 1
        too_wide = "blocks => blocks.filter(code => code.scrollWidth > code.clientWidth).map(code => code.innerText)"
        assert await page.locator("article pre > code").evaluate_all(too_wide) == []

        await page.goto(f"{site}guides/operations/")
        for name in ("alerts.yaml", "dashboard.json"):
            url = await page.get_by_role("link", name=name).evaluate("link => link.href")
            text = await page.evaluate("url => fetch(url).then(response => response.text())", url)
            assert text == (ROOT / "deploy/monitoring" / name).read_text()


@pytest.mark.acceptance
async def test_menu_leads_to_the_reference_examples_and_values(site):
    async with chromium() as browser, profile(browser) as page:
        await page.goto(site)
        for title, text in (
            ("PocketIDOIDCClient", "kind: PocketIDOIDCClient"),
            ("PocketIDUser", "^[a-z0-9]([-a-z0-9]*[a-z0-9])?"),  # a pattern that looks like a link
            ("keystone-ldap", "kind: KeystoneIdentityBackend"),
            ("Helm values", "defaultPocketIdImage"),
        ):
            link = page.locator(".md-nav--primary a", has_text=re.compile(rf"^\s*{title}\s*$")).first
            await page.goto(await link.evaluate("link => link.href"))
            assert text in await page.locator("article").inner_text()


@pytest.mark.acceptance
async def test_commands_name_the_repository_and_warnings_are_callouts(site):
    async with chromium() as browser, profile(browser) as page:
        await page.goto(f"{site}reference/installation/")
        assert f"pipx install git+{REPOSITORY}" in await page.locator("article").inner_text()

        await page.goto(f"{site}delegation/deployment/")
        assert "Back up master.key now" in await page.locator(".admonition.warning").inner_text()
