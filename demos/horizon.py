"""`make demo DEMO=horizon`: a directory user logs in through Horizon, and sees and revokes a grant in a headless browser.

Saves a screenshot of each page and prints the directory, which SHOTS=FOLDER overrides. KEEP=1 leaves everything running and
prints the address and the login.
"""

import asyncio
import os
import subprocess
import sys
import tempfile
from contextlib import AsyncExitStack
from pathlib import Path

import structlog
import yaml

from moorage.delegation.grants.trusts import describe_trust
from moorage.demo.runner import run_until_signal

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from tests.delegation.harness import Service, running_service  # noqa: E402
from tests.delegation.horizon.panel import PATH, Panel, horizon_with_panel  # noqa: E402
from tests.examples import EXAMPLES  # noqa: E402
from tests.real import horizon  # noqa: E402
from tests.real.chromium import chromium, profile  # noqa: E402
from tests.real.delegation.cloud import Cloud, User, running_cloud  # noqa: E402
from tests.real.directory import slapd  # noqa: E402

from demos.steps import expect, log, screenshot_folder  # noqa: E402

EXAMPLE = EXAMPLES / "keystone-ldap"
DOMAIN, USER = "planetexpress", "fry"
"""The sample users have their names as passwords."""
SERVICES = ("Heat", "Aodh", "Mistral")
GRANTS = (
    ("heat", "Heat stack web"),
    ("heat", "Heat stack database (5b0e6c1a-93d4-4f27-8a55-c2e7d1f04b68)"),
    ("aodh", describe_trust("alarming")),
    ("mistral", describe_trust("workflowv2")),
)
"""The descriptions that these services' grants get. Heat adds the ID if the stack exists before its grant."""


def export(folder: Path, cloud: Cloud, directory_url: str) -> Path:
    """Export the LDAP example for this cloud, and return the folder with the files."""
    backend = yaml.safe_load((EXAMPLE / "30-backend.yaml").read_text())
    backend["spec"]["keystoneRef"] = {"kind": "ExternalKeystone", "name": "cloud"}
    backend["spec"]["ldap"]["url"] = directory_url
    credential = {"passwordSecretRef": {"name": "keystone-admin"}}
    keystone = {
        "apiVersion": backend["apiVersion"],
        "kind": "ExternalKeystone",
        "metadata": {"name": "cloud", "namespace": "openstack"},
        "spec": {"authURL": cloud.url, "adminCredential": credential, "domainConfig": "Files"},
    }
    (folder / "cloud.yaml").write_text(yaml.safe_dump_all([keystone, backend]))
    command = [Path(sys.executable).with_name("moorage"), "export", "cloud.yaml", EXAMPLE / "10-secrets.yaml"]
    result = subprocess.run([*command, "--out", "exported", "--new-cloud"], cwd=folder, capture_output=True, text=True)
    if result.returncode:
        raise SystemExit(result.stderr)
    return folder / "exported"


def attach_directory(cloud: Cloud, exported: Path) -> User:
    domain_id = cloud.create("domain", name=DOMAIN)
    [conf] = exported.rglob(f"keystone.{DOMAIN}.conf")
    (cloud.server.domains / conf.name).write_text(conf.read_text())
    cloud.server.reload()
    [found] = cloud.call("GET", f"/users?domain_id={domain_id}&name={USER}")["users"]
    user = User(cloud, found["id"], USER, domain_id, cloud.create("project", name="deliveries", domain_id=domain_id))
    user.assign("member")
    user.token = cloud.login("password", {"user": {"id": user.id, "password": USER}}, user.scope)
    return user


async def create_grants(service: Service, user: User) -> dict:
    """Return Heat's grant, which has been used."""
    for name in SERVICES:
        await service.register(name.lower(), delegation={"display_name": name, "max_grant_lifetime": 90 * 86400})

    grants = []
    for client, description in GRANTS:
        grants.append(await service.grant(user, client, roles=[{"name": "member"}], description=description))
    expect((await service.redeem(grants[0])).status == 200, f"Heat gets a token for {USER}")
    await service.update("mistral", enabled=False)
    return grants[0]


async def browse(url: str, service: Service, grant: dict) -> None:
    screenshots = screenshot_folder()
    async with chromium() as browser, profile(browser) as page:
        await page.set_viewport_size({"width": 1280, "height": 650})
        panel = Panel(page, url)
        log(f"{USER} logs in to the domain {DOMAIN}, and opens Identity > Service Grants")
        await panel.log_in(USER, USER, DOMAIN)
        await page.screenshot(path=screenshots / "1-grants.png")
        rows = await panel.rows()
        expect(len(rows) == len(GRANTS) and grant["id"] in rows, "the panel lists the grants:")
        for row in rows.values():
            description = row["Description and ID"].splitlines()[0]
            log(f"    {description}, on {row['Project']}, last used {row['Last Used']}. {row['Status']}")
        log(f"{USER} revokes Heat's grant")
        await panel.revoke(grant["id"])
        await page.screenshot(path=screenshots / "2-revoked.png")
        expect(grant["id"] not in await panel.rows(), "the panel no longer lists it")
        expect((await service.redeem(grant)).error == (400, "invalid_grant"), "Heat gets no more tokens")
    log(f"Screenshots: {screenshots}")


async def main() -> None:
    structlog.configure(wrapper_class=structlog.make_filtering_bound_logger("warning"))
    log("Install Horizon (cached after the first run)")
    horizon.environment()
    async with AsyncExitStack() as stack:
        stack.callback(log, "Stopped; nothing is left running")
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="moorage-demo-")))
        log("Start Keystone and OpenLDAP")
        cloud = stack.enter_context(running_cloud(folder / "keystone"))
        directory = stack.enter_context(slapd(folder / "ldap"))
        log("Write the files for Keystone and Horizon with `moorage export`, and install them")
        exported = export(folder, cloud, directory.url)
        user = attach_directory(cloud, exported)
        log("Start the delegation service, and create four grants")
        service = await stack.enter_async_context(running_service(cloud, folder / "delegation"))
        endpoint = {"url": service.public, "interface": "public", "region_id": "RegionOne"}
        cloud.create("endpoint", service_id=cloud.create("service", type="delegation"), **endpoint)
        grant = await create_grants(service, user)
        log("Start an unmodified Horizon with the panel")
        files = {f"local_settings.d/{path.name}": path.read_text() for path in exported.rglob("*.py")}
        files["local_settings.d/_50_demo.py"] = f"LOGIN_REDIRECT_URL = {PATH!r}\n"  # the usual first page needs Nova
        url = stack.enter_context(horizon_with_panel(folder / "horizon", cloud.url, files))
        await browse(url, service, grant)
        if os.environ.get("KEEP"):
            log(f"Horizon is still running at {url}. Log in as {USER} with the password {USER}, in the domain {DOMAIN}")
            log("Press Ctrl-C to stop the demo and delete its data")
            await asyncio.Event().wait()


if __name__ == "__main__":
    run_until_signal(main)
