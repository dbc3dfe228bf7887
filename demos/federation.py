"""`make demo DEMO=federation`: Keycloak users sign in to Keystone with OpenID Connect and SAML in a headless browser.

Starts Keycloak, a TLS gateway, a dashboard and one-machine mode, applies examples/keystone-oidc and
examples/keystone-saml, and signs in. Saves a screenshot of each page and prints the directory, which SHOTS=FOLDER
overrides. Nothing else is left behind.
"""

import base64
import contextlib
import json
import shutil
import socket
import subprocess
import sys
import tempfile
from collections.abc import Mapping
from dataclasses import dataclass
from pathlib import Path

from moorage.app.connection.cluster import kind_named
from moorage.core.meta import JsonObject, Key
from moorage.demo.cloud import SPACE, Cloud, condition
from moorage.demo.console import Console
from moorage.demo.machine import machine
from moorage.demo.runner import run_until_signal
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from playwright.async_api import Browser  # noqa: E402
from tests.e2e.federation import manifests  # noqa: E402
from tests.e2e.federation.raw_http import send_blocking  # noqa: E402
from tests.fakes.dashboard import Dashboard, dashboard  # noqa: E402
from tests.fakes.idp import ServiceProvider  # noqa: E402
from tests.real.certificates import Authority  # noqa: E402
from tests.real.chromium import chromium, fill_in, profile, send  # noqa: E402
from tests.real.gateway import gateway  # noqa: E402
from tests.real.keycloak import Keycloak, keycloak, oidc_client, realm, saml_client, users  # noqa: E402

from demos.steps import screenshot_folder  # noqa: E402

CONSOLE = Console(verbose=True)
log = CONSOLE.log
OIDC, SAML = "acme", "corp"
USERS = {OIDC: "alice", SAML: "carol"}
PROTOCOLS = {OIDC: "openid", SAML: "mapped"}
KEYCLOAK, DASHBOARD, GATEWAY = ("127.0.0.11", 8443), ("127.0.0.30", 9443), ("127.0.0.40", 5443)
"""The addresses used in the examples."""
PASSWORD = "change-me-please"


def choose_port(host: str, preferred: int) -> int:
    """Use the examples' port, or a free port if it is taken."""
    for port in (preferred, 0):
        with socket.socket() as probe, contextlib.suppress(OSError):
            probe.bind((host, port))
            return int(probe.getsockname()[1])
    raise SystemExit(f"no free port on {host}")


@dataclass
class Environment:
    """The servers that run alongside one-machine mode."""

    base: str
    authority: Authority
    keycloak: Keycloak
    dashboard: Dashboard
    screenshots: Path
    folder: Path
    api: str = ""

    def federation_path(self, name: str) -> str:
        return f"/OS-FEDERATION/identity_providers/{name}/protocols/{PROTOCOLS[name]}"

    def token(self, identity: JsonObject, scope: JsonObject | None = None) -> tuple[JsonObject, str]:
        """Request a Keystone token, and return its body and ID."""
        auth = {"identity": identity, **({"scope": scope} if scope else {})}
        headers, body = {"Content-Type": "application/json"}, json.dumps({"auth": auth}).encode()
        response = send_blocking(self.keycloak.trust, "POST", f"{self.base}/v3/auth/tokens", headers, body)
        return response.json.get("token", {}), response.header("X-Subject-Token")

    def admin_token(self) -> str:
        """Return the administrator's token, or "" if the login fails."""
        user = {"name": "admin", "domain": {"name": "Default"}, "password": PASSWORD}
        identity = {"methods": ["password"], "password": {"user": user}}
        return self.token(identity, {"system": {"all": True}})[1]

    def describe(self, token: str) -> Mapping[str, str]:
        """Ask Keystone who owns a token, for display on the dashboard."""
        trusted = {"X-Auth-Token": self.admin_token(), "X-Subject-Token": token}
        found = send_blocking(self.keycloak.trust, "GET", f"{self.base}/v3/auth/tokens", trusted).json.get("token", {})
        user = found.get("user", {})
        domain = user.get("domain", {}).get("name", "")
        scoped, _ = self.token({"methods": ["token"], "token": {"id": token}}, {"domain": {"name": domain}})
        federated = user.get("OS-FEDERATION", {})
        return {
            "User": user.get("name", ""),
            "Domain": domain,
            "Identity provider": federated.get("identity_provider", {}).get("id", ""),
            "Groups": str(len(federated.get("groups", ()))),
            "Roles on the domain": ", ".join(sorted(role["name"] for role in scoped.get("roles", ()))),
        }


async def attach(env: Environment, cloud: Cloud) -> None:
    """Apply the examples with this run's addresses, and register the SP in Keycloak once its metadata exists."""
    discovery = json.loads(await env.keycloak.fetch(f"/realms/{OIDC}/.well-known/openid-configuration"))
    trusted = env.authority.pem.decode()
    descriptor = await env.keycloak.descriptor(SAML)
    documents = [
        *manifests.keystone_manifests(env.base, env.dashboard.origin),
        *manifests.oidc(OIDC, discovery, trusted, bearer=True),
        *manifests.saml(SAML, env.keycloak.issuer(SAML), descriptor),
    ]
    builtin = {"Namespace": resources.NAMESPACES, "Secret": resources.SECRETS}
    log("apply examples/keystone-oidc and examples/keystone-saml")
    for document in documents:
        await cloud.client.apply(builtin.get(document["kind"]) or kind_named(document["kind"]).resource, document)
        log(f"  applied {document['kind']} {document['metadata']['name']}")
    await cloud.follow(cloud.keystone, Key(SPACE, "keystone"), lambda o: condition(o, "KeystoneAPIReady"))
    env.api = (await cloud.address()).removesuffix("/v3")


async def register(env: Environment, cloud: Cloud) -> None:
    """Register the exported SP metadata in Keycloak, as an administrator would."""
    secret = await cloud.client.get(resources.SECRETS, Key(SPACE, "keystone-saml-sp-metadata"))
    found = ServiceProvider.of(base64.b64decode(secret["data"]["sp-metadata.xml"]))
    await env.keycloak.manage("POST", f"/{SAML}/clients", saml_client(found.entity_id, found.acs, found.logout))
    log(f"  registered at Keycloak: {found.entity_id}")


async def sign_in(env: Environment, browser: Browser, name: str, number: int) -> None:
    """Sign one user in from the dashboard, taking a screenshot of each page."""
    async with profile(browser) as page:
        await page.goto(f"{env.dashboard.url}/")
        await page.screenshot(path=env.screenshots / f"{number}-{name}-1-dashboard.png")
        await page.click(f"#{name}")
        await fill_in(page, USERS[name])
        await page.screenshot(path=env.screenshots / f"{number}-{name}-2-keycloak.png")
        await send(page)
        await page.wait_for_url(env.dashboard.origin)
        await page.screenshot(path=env.screenshots / f"{number}-{name}-3-signed-in.png")
        details = (await page.inner_text("#who")).replace("\n", " ")
    log(f"  {USERS[name]} signed in: {details}")


async def log_in_with_bearer_token(env: Environment) -> None:
    """Log in with a Keycloak token instead of a password."""
    token = await env.keycloak.token(OIDC, USERS[OIDC], "cli")
    headers = {"Authorization": f"Bearer {token}", "Accept": "application/json"}
    response = send_blocking(env.keycloak.trust, "GET", f"{env.base}/v3{env.federation_path(OIDC)}/auth", headers)
    log(f"  login with a Keycloak bearer token: {response.status}, user {response.json['token']['user']['name']}")


async def run_steps(env: Environment, client: Client) -> None:
    """Run the steps of the demo, once one-machine mode is running."""
    cloud = Cloud(client, CONSOLE)
    await attach(env, cloud)
    gateway_folder = env.folder / "gateway"
    with gateway(gateway_folder, env.authority, [env.api], host=GATEWAY[0], port=int(env.base.rpartition(":")[2])):
        log(f"a TLS gateway serves it as {env.base}/v3")
        log("conditions, as they turn True:")
        await cloud.follow(cloud.backend, Key(SPACE, SAML), lambda o: bool(o["status"].get("samlSPMetadataSecretName")))
        await register(env, cloud)
        for name in (OIDC, SAML):
            await cloud.follow(cloud.backend, Key(SPACE, name), lambda o: condition(o, "Ready"))
        env.dashboard.ways = {
            name: f"{env.base}/v3/auth{env.federation_path(name)}/websso?origin={env.dashboard.origin}"
            for name in (OIDC, SAML)
        }
        env.dashboard.describe = env.describe
        log("sign in with a browser, at Keycloak's own login pages:")
        async with chromium() as browser:
            await sign_in(env, browser, OIDC, 1)
            await sign_in(env, browser, SAML, 2)
        await log_in_with_bearer_token(env)
        log("detach both (deletionPolicy Delete)")
        for name in (OIDC, SAML):
            await client.delete(cloud.backend, Key(SPACE, name))
        for name in (OIDC, SAML):
            await cloud.follow(cloud.backend, Key(SPACE, name), lambda _: False)
        await cloud.follow(
            cloud.keystone, Key(SPACE, "keystone"), lambda o: "IdentityBackendsNotRequired" in str(o["status"])
        )
        live = await client.get(resources.DEPLOYMENTS, Key(SPACE, "keystone"))
        containers = [item["name"] for item in live["spec"]["template"]["spec"]["containers"]]
        works = "works" if env.admin_token() else "fails"
        log(f"  containers of Keystone: {', '.join(containers)}; the administrator's login {works}")


def install_keycloak() -> None:
    """Build Keycloak unless it is cached. If that fails, the installer prints the reason and the demo exits."""
    installer = subprocess.run([sys.executable, ROOT / "tools/testbeds/keycloak.py"], check=False)
    if installer.returncode:
        raise SystemExit(installer.returncode)


async def main() -> None:
    """Start the servers, run the demo and clean up everything except the screenshots."""
    folder, authority = Path(tempfile.mkdtemp(prefix="moorage-demo-")), Authority()
    base = f"https://{GATEWAY[0]}:{choose_port(*GATEWAY)}"
    clients = [
        oidc_client("keystone", [f"{base}/v3/OS-FEDERATION/redirect_uri"], audience="keystone"),
        oidc_client("cli", audience="keystone"),
    ]
    realm_users = users((USERS[OIDC], ("eng", "ops"))), users((USERS[SAML], ("eng", "ops")))
    screenshots = screenshot_folder()
    try:
        log("start a Keycloak with realms acme and corp (half a minute)")
        with (
            keycloak(
                folder / "kc", [realm(OIDC, realm_users[0], clients), realm(SAML, realm_users[1], [])], authority,
                host=KEYCLOAK[0], port=choose_port(*KEYCLOAK),
            ) as provider,
            dashboard(folder / "dashboard", authority, host=DASHBOARD[0], port=choose_port(*DASHBOARD)) as dashboard_server,
        ):  # fmt: skip
            env = Environment(base, authority, provider, dashboard_server, screenshots, folder)
            log("start one-machine mode: moorage up")
            async with (
                machine(CONSOLE, folder / "data") as kubeconfig,
                Client(load_kubeconfig(str(kubeconfig))) as client,
            ):
                await run_steps(env, client)
                log("stop one-machine mode, Keycloak and the gateway")
    finally:
        shutil.rmtree(folder, ignore_errors=True)
    log(f"stopped; nothing is left running. Screenshots of each page: {screenshots}")
    for screenshot in sorted(screenshots.glob("*.png")):
        print(f"  {screenshot.name}")


if __name__ == "__main__":
    install_keycloak()
    run_until_signal(main)
