"""Connect read-only to a Pocket-ID, by URL or through a PocketIDInstance.

The API key never appears in arguments or messages.
"""

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass
from typing import TYPE_CHECKING
from urllib.parse import urlsplit

from moorage.core.cluster_domain import service_of
from moorage.core.errors import ExternalError, InputError
from moorage.core.meta import JsonObject, Key, key_of
from moorage.core.secret import SecretText
from moorage.http.resolver import ServiceResolver
from moorage.http.sessions import Sessions
from moorage.kube.errors import NotFound
from moorage.kube.resources import SECRETS, SERVICES
from moorage.pocketid.lifecycle.client_factory import instance_info
from moorage.pocketid.lifecycle.credentials import ClientUnavailable, credential_of, credential_secrets
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import Forbidden, PocketIDError, Unauthorized
from moorage.pocketid.rest.requests import Server
from moorage.runtime.manifests.files import text_of

from .owners import instances_of

if TYPE_CHECKING:
    from moorage.kube.client import Client


@dataclass(frozen=True, slots=True)
class Connection:
    """A server and its key. `service_ip` is set if the URL names a Kubernetes Service."""

    server: Server
    service_ip: str = ""


def connection_from_url(url: str, key_file: str | None) -> Connection:
    """Validate the URL and read the API key from a file, or from standard input for `-`."""
    if key_file is None:
        raise InputError(
            "--url", "needs an API key", "Name the file that holds it with --api-key-file; - is standard input"
        )
    try:
        parts = urlsplit(url)
        usable = parts.scheme in ("http", "https") and bool(parts.hostname) and not (parts.query or parts.fragment)
        has_password = parts.username is not None
    except ValueError:
        usable = has_password = False
    if has_password:
        raise InputError(
            "--url", "contains a username or password", "Write the address only; the API key goes into --api-key-file"
        )
    if not usable:
        raise InputError(f"--url {url}", "is not an http or https URL", "Write it like https://id.example.org")
    key = text_of(key_file).strip("\r\n")
    if not key:
        raise InputError(f"--api-key-file {key_file}", "is empty", "Put a Pocket-ID API key in the file")
    return Connection(Server(url.rstrip("/"), SecretText(key)))


async def choose_instance(client: Client, name: str | None, namespace: str) -> JsonObject:
    """Return the named instance, or the only one. An empty `namespace` searches all namespaces."""
    everything = await instances_of(client, namespace)
    found = [item for item in everything if name in (None, key_of(item).name)]
    if len(found) == 1:
        return found[0]
    where = f"namespace {namespace}" if namespace else "any namespace"
    what = "PocketIDInstance" if name is None else f"PocketIDInstance {name}"
    if not found:
        existing = ", ".join(str(key_of(item)) for item in everything)
        fix = f"There are: {existing}" if existing else "Create one, or name a server with --url and --api-key-file"
        raise InputError(what, f"does not exist in {where}", fix)
    listed = ", ".join(str(key_of(item)) for item in found)
    raise InputError(what, f"is not the only one in {where}: {listed}", "Choose with --instance and -n")


async def connection_from_instance(client: Client, instance: JsonObject) -> Connection:
    info = instance_info(instance)
    what = f"PocketIDInstance {info.key}"
    if not info.url:
        raise ExternalError(what, "the address of its server is not known yet", f"It says: {info.why}")

    secrets = {}
    for source in credential_secrets(instance):
        with suppress(NotFound):
            secrets[source] = await client.get(SECRETS, source)

    credential = credential_of(instance, secrets.get)
    if isinstance(credential, ClientUnavailable):
        raise ExternalError(what, credential.why, "Create it, or fix the reference")
    return Connection(Server(info.url, credential), await _service_ip(client, info.url))


async def _service_ip(client: Client, url: str) -> str:
    """Resolve a Service hostname, which DNS outside the cluster cannot."""
    found = service_of(urlsplit(url).hostname or "")
    if found is None:
        return ""
    name, namespace = found
    try:
        service = await client.get(SERVICES, Key(namespace, name))
    except NotFound:
        return ""
    return str((service.get("spec") or {}).get("clusterIP") or "")


@asynccontextmanager
async def read_only_client(connection: Connection) -> AsyncIterator[PocketID]:
    """Yield a client that refuses writes, and turn its failures into `ExternalError` with a remedy."""
    resolver = ServiceResolver(lambda _namespace, _name: connection.service_ip or None)
    try:
        async with Sessions(resolver=resolver, fence=_refuse) as http:
            yield PocketID(http.calls, connection.server)
    except PocketIDError as error:
        raise ExternalError(f"Pocket-ID at {connection.server.url}", str(error), _remedy(error)) from error


def _refuse() -> None:
    raise AssertionError("this command only reads")


def _remedy(error: PocketIDError) -> str:
    if isinstance(error, Unauthorized):
        return "Check that the API key belongs to this server and is still valid"
    if isinstance(error, Forbidden):
        return "Use an administrator's API key that may read clients, users, groups and APIs"
    return "Check the address, and that the server runs"
