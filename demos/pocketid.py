"""`make demo DEMO=pocketid`: the lifecycle of a Pocket-ID client. KEEP=1 leaves it running and prints things to try.

Starts a fake Pocket-ID (tests/fakes/pocketid, with a working token endpoint) and one-machine mode, applies
examples/pocketid-client and logs in with the secret that the application would read. Shows creation, rotation with an
overlap, repair, a blocked conflict and deletion.
"""

import asyncio
import base64
import os
import shutil
import sys
import tempfile
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from pathlib import Path

import aiohttp

from moorage.app.connection.cluster import kind_named
from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.demo.cloud import Cloud, condition
from moorage.demo.console import Console
from moorage.demo.machine import machine
from moorage.demo.runner import run_until_signal
from moorage.http.client import Calls
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig
from moorage.kube.errors import NotFound
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.requests import Server
from moorage.runtime.manifests import files as manifest_files

ROOT = Path(__file__).resolve().parent.parent
sys.path.insert(0, str(ROOT))

from tests.fakes.pocketid import API_KEY, LATEST, Fake, serving  # noqa: E402
from tests.fakes.pocketid.probes import authorize, code_flow, log_in, machine_token  # noqa: E402

CONSOLE = Console(verbose=True)
log = CONSOLE.log
EXAMPLE = ROOT / "examples/pocketid-client"
NAMESPACE = "pocket-id"
CLIENT = Key(NAMESPACE, "my-app")
CREDENTIALS = Key(NAMESPACE, "my-app-oidc-credentials")
CALLBACK = "https://app.example.com/auth/callback"
OVERLAP = "8s"
RESYNC = "1s"
TIMEOUT = 60.0
"""Timeout for each step, in seconds."""


@dataclass
class Environment:
    """Administrator access to Pocket-ID and the cluster."""

    fake: Fake
    url: str
    http: aiohttp.ClientSession
    remote: PocketID
    cloud: Cloud

    @property
    def kind(self) -> str:
        return "PocketIDOIDCClient"

    async def apply(self, document: JsonObject) -> None:
        """Apply a manifest, as `kubectl apply` does."""
        builtin = {"Namespace": resources.NAMESPACES, "Secret": resources.SECRETS}
        resource = builtin.get(document["kind"]) or kind_named(document["kind"]).resource
        await self.cloud.client.apply(resource, document)
        log(f"  applied {document['kind']} {document['metadata']['name']}")

    async def ready(self, kind: str, name: str) -> None:
        """Follow an object until it is Ready."""
        await self.cloud.follow(kind_named(kind).resource, Key(NAMESPACE, name), lambda obj: condition(obj, "Ready"))

    async def credentials(self) -> tuple[str, str]:
        """Return the client ID and secret that the application would read, empty if there are none yet."""
        try:
            found = await self.cloud.client.get(resources.SECRETS, CREDENTIALS)
        except NotFound:
            return "", ""
        data = {key: base64.b64decode(text).decode() for key, text in found["data"].items()}
        return data["client_id"], data.get("client_secret", "")

    async def login(self, id: str, secret: str) -> int:
        """Return the token endpoint's HTTP status for this client secret."""
        return (await machine_token(self.http, self.url, id, secret)).status


async def eventually(what: str, check: Callable[[], Awaitable[bool]]) -> None:
    """Wait until `check` passes, or exit with an error that names `what`."""
    try:
        async with asyncio.timeout(TIMEOUT):
            while not await check():  # noqa: ASYNC110
                await asyncio.sleep(0.1)
    except TimeoutError:
        raise SystemExit(f"timed out after {TIMEOUT:.0f} s waiting until {what}") from None


async def create(env: Environment) -> None:
    """Apply the example with this run's address and a short rotation overlap."""
    for manifest in manifest_files.read([str(EXAMPLE)]):
        document = manifest.object
        match document["kind"]:
            case "Secret":
                document["stringData"]["token"] = API_KEY
            case "PocketIDInstance":
                document["spec"]["external"]["url"] = env.url
            case "PocketIDUserGroup":
                document["spec"]["users"] = {"userRefs": [{"name": "fry"}]}
            case "PocketIDOIDCClient":
                document["spec"]["clientSecretOverlap"] = OVERLAP
        await env.apply(document)
    for name, email in (("fry", "fry@example.com"), ("zoidberg", "zoidberg@example.com")):
        spec = {"email": {"value": email}, "instanceSelector": {"matchLabels": {"env": "prod"}}}
        kind = kind_named("PocketIDUser")
        meta = {"name": name, "namespace": NAMESPACE}
        await env.apply({"apiVersion": kind.resource.api_version, "kind": kind.kind, "metadata": meta, "spec": spec})
    log("conditions, as they turn True:")
    await env.ready(env.kind, CLIENT.name)
    live = await env.cloud.client.get(resources.SECRETS, CREDENTIALS)
    log(f"  Secret {CREDENTIALS.name} holds: {', '.join(sorted(live['data']))}")


async def sign_in(env: Environment) -> None:
    """Log in as the application, then as one user in the group and one outside it."""
    id, secret = await env.credentials()
    log(
        f"  the application, with the stored secret: {await env.login(id, secret)}; with another one: {await env.login(id, 'wrong')}"
    )
    users = {user.username: user.id for user in await env.remote.list_users()}
    fry = await log_in(env.http, env.url, API_KEY, users["fry"])
    granted = (await code_flow(fry, id, secret, CALLBACK)).granted
    zoidberg = await log_in(env.http, env.url, API_KEY, users["zoidberg"])
    refused = "refused" in await authorize(
        zoidberg, id, CALLBACK, code_challenge="x" * 43, code_challenge_method="S256"
    )
    log(
        f"  fry of group staff signs in: {'yes' if granted else 'no'}; zoidberg, who is in no group: {'refused' if refused else 'admitted'}"
    )
    if not granted or not refused:
        raise SystemExit("the group restriction admitted or refused the wrong user")


async def rotate(env: Environment) -> None:
    """Request a new secret. Both secrets work during the overlap, and only the new one afterwards."""
    id, old = await env.credentials()
    patch = {"metadata": {"annotations": {"pocketid.internal/regenerate-client-secret": "true"}}}
    await env.cloud.client.patch(kind_named(env.kind).resource, CLIENT, patch)

    async def changed() -> bool:
        return (await env.credentials())[1] not in ("", old)

    await eventually("a new secret is stored", changed)
    _, new = await env.credentials()
    log(
        f"  new secret stored; the new one: {await env.login(id, new)}, the old one, for the overlap of {OVERLAP}: {await env.login(id, old)}"
    )

    async def retired() -> bool:
        return await env.login(id, old) == 401

    await eventually("the old secret is retired", retired)
    log(f"  after the overlap: the new one: {await env.login(id, new)}, the old one: {await env.login(id, old)}")


async def repair(env: Environment) -> None:
    """Change the client and delete its secret directly in Pocket-ID."""
    id, before = await env.credentials()
    client = await env.remote.get_oidc_client(id)
    await env.remote.update_oidc_client(client, {"name": "renamed by hand", "isGroupRestricted": False})
    for secret in client.secrets:
        await env.remote.delete_oidc_client_secret(id, secret.id)
    log(
        f"  changed manually: renamed, opened to all users, secret deleted; the stored secret: {await env.login(id, before)}"
    )

    async def repaired() -> bool:
        found = await env.remote.get_oidc_client(id)
        _, secret = await env.credentials()
        settled = found.name == "my-app" and found.is_group_restricted and bool(found.groups)
        return settled and secret != before and await env.login(id, secret) == 200

    await eventually("the client is as declared again", repaired)
    found = await env.remote.get_oidc_client(id)
    log(
        f"  repaired: name {found.name}, groups {', '.join(group.name for group in found.groups or ())}; the stored secret, a new one: 200"
    )


async def show_conflict(env: Environment) -> None:
    """Show that a second resource cannot claim the same client."""
    resource = kind_named(env.kind).resource
    live = await env.cloud.client.get(resource, CLIENT)
    spec = {
        "name": "my-app",
        "instanceSelector": live["spec"]["instanceSelector"],
        "callbackUrls": ["https://evil.example.com/cb"],
    }
    meta = {"name": "my-app-too", "namespace": NAMESPACE}
    await env.apply({"apiVersion": resource.api_version, "kind": env.kind, "metadata": meta, "spec": spec})

    def held_back(obj: JsonObject) -> bool:
        return any(item["reason"] == "Conflict" for item in (obj.get("status") or {}).get("conditions") or ())

    await env.cloud.follow(resource, Key(NAMESPACE, "my-app-too"), held_back)
    id, _ = await env.credentials()
    urls = (await env.remote.get_oidc_client(id)).raw["callbackURLs"]
    log(f"  callback URLs at the server: {', '.join(urls)}")
    await env.cloud.client.delete(resource, Key(NAMESPACE, "my-app-too"))
    await env.cloud.follow(resource, Key(NAMESPACE, "my-app-too"), lambda _: False)


async def show_orphans(env: Environment, kubeconfig: Path) -> None:
    """Find a manually created object and export it as a manifest."""
    await env.remote.create_oidc_client({"name": "Made by hand", "callbackURLs": ["https://old.example.com/cb"]})
    for arguments in (("orphans",), ("export", "--no-users")):
        log(f"  $ moorage pocketid {' '.join(arguments)}")
        command = [sys.executable, "-m", "moorage.cli", "pocketid", *arguments, "--kubeconfig", str(kubeconfig)]
        done = await asyncio.create_subprocess_exec(
            *command, stdout=asyncio.subprocess.PIPE, stderr=asyncio.subprocess.DEVNULL
        )
        output, _ = await done.communicate()
        for line in output.decode().splitlines():
            print(f"            {line}", flush=True)


async def delete(env: Environment) -> None:
    """Delete the resource, which removes the client, its secrets and the credentials Secret."""
    id, secret = await env.credentials()
    resource = kind_named(env.kind).resource
    await env.cloud.client.delete(resource, CLIENT)
    await env.cloud.follow(resource, CLIENT, lambda _: False)

    async def gone() -> bool:
        return await env.credentials() == ("", "")

    await eventually("the credentials Secret is gone", gone)
    remaining = [client.name for client in await env.remote.list_oidc_clients()]
    log(
        f"  clients at the server: {', '.join(remaining)}; the previous secret: {await env.login(id, secret)}; the credentials Secret is gone"
    )


async def run_steps(env: Environment, kubeconfig: Path) -> None:
    """Run the steps of the demo, once one-machine mode is running."""
    log("apply examples/pocketid-client, and two users")
    await create(env)
    log("log in:")
    await sign_in(env)
    log("rotate the secret:")
    await rotate(env)
    log("repair changes made directly in Pocket-ID:")
    await repair(env)
    log("a second resource claims the client:")
    await show_conflict(env)
    log("find objects that no resource declares:")
    await show_orphans(env, kubeconfig)
    if not os.environ.get("KEEP"):
        log("delete the client:")
        await delete(env)


async def main() -> None:
    """Start the servers, run the demo and clean up."""
    folder = Path(tempfile.mkdtemp(prefix="moorage-demo-"))
    os.environ["RESYNC_INTERVAL"] = RESYNC
    fake = Fake(LATEST)
    try:
        log(
            f"start a fake Pocket-ID {LATEST} and one-machine mode: moorage up (resync every second instead of every two minutes)"
        )
        async with (
            serving(fake) as url,
            aiohttp.ClientSession(cookie_jar=aiohttp.DummyCookieJar()) as http,
            Calls() as calls,
            machine(CONSOLE, folder / "data") as kubeconfig,
            Client(load_kubeconfig(str(kubeconfig))) as client,
        ):
            remote = PocketID(calls, Server(url, SecretText(API_KEY)))
            await run_steps(Environment(fake, url, http, remote, Cloud(client, CONSOLE)), kubeconfig)
            if os.environ.get("KEEP"):
                log(
                    f"still running; Pocket-ID's API is at {url}. Try in another terminal, and press Ctrl-C here to stop it:"
                )
                for line in ("status -A", f"tree PocketIDOIDCClient my-app -n {NAMESPACE}", "pocketid orphans"):
                    print(f"  moorage {line} --kubeconfig {kubeconfig}")
                await asyncio.Event().wait()
            log("stop one-machine mode")
    finally:
        shutil.rmtree(folder, ignore_errors=True)
        log("stopped; nothing is left running")


if __name__ == "__main__":
    run_until_signal(main)
