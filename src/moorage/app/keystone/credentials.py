"""Build and save a clouds.yaml or an openrc for a cloud, and read the login of a Keystone's administrator."""

import base64
import os
import shlex
from dataclasses import dataclass, field
from hashlib import sha256
from ipaddress import ip_address
from pathlib import Path
from typing import Final
from urllib.parse import urlsplit

import yaml
from openstack.config.loader import CONFIG_FILES, SECURE_FILES

from moorage.cinder.types.service import KIND as CINDER
from moorage.cinder.types.service import Cinder
from moorage.core.errors import InputError, RefusedError
from moorage.core.meta import JsonObject, Key
from moorage.core.published import published_address
from moorage.keystone.types.service import Keystone
from moorage.kube.client import Client
from moorage.kube.errors import Forbidden, NotFound
from moorage.kube.resources import SECRETS, SERVICES
from moorage.process.files import MEDIUM_FILE, FileTooLarge, create_directory, read_failure, read_limited, write_atomic

CLOUD = "moorage"
_OVERRIDES = {"identity": "identity_endpoint_override", "block-storage": "block_storage_endpoint_override"}
_LOGIN_VARIABLES = (
    "OS_CLOUD OS_TOKEN OS_ENDPOINT OS_SYSTEM_SCOPE OS_USER_ID OS_USER_DOMAIN_ID OS_PROJECT_ID",
    "OS_PROJECT_DOMAIN_ID OS_DOMAIN_ID OS_DOMAIN_NAME OS_TENANT_ID OS_TENANT_NAME",
    "OS_USERNAME OS_PASSWORD OS_USER_DOMAIN_NAME OS_PROJECT_NAME OS_PROJECT_DOMAIN_NAME OS_REGION_NAME",
    "OS_IDENTITY_PROVIDER OS_PROTOCOL OS_CLIENT_ID OS_CLIENT_SECRET OS_OPENID_SCOPE OS_ACCESS_TOKEN_TYPE",
    "OS_DISCOVERY_ENDPOINT OS_ACCESS_TOKEN_ENDPOINT OS_DEVICE_AUTHORIZATION_ENDPOINT",
    " ".join(f"OS_{name.upper()}" for name in _OVERRIDES.values()),
)

_FIX: Final = "Name a new file, such as ~/moorage-clouds.yaml"


@dataclass(frozen=True, slots=True)
class CloudEntry:
    """One cloud of a clouds.yaml, and notes for the user."""

    name: str
    auth: dict[str, str] = field(repr=False)
    settings: dict[str, str]
    notes: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class Credentials:
    """The administrator's login, the URL of each service type, and notes for the user."""

    username: str
    password: str = field(repr=False)
    region: str
    endpoints: dict[str, str]
    notes: tuple[str, ...] = ()

    @property
    def auth(self) -> dict[str, str]:
        return {
            "auth_url": self.endpoints["identity"],
            "username": self.username,
            "password": self.password,
            "project_name": "admin",
            # Names, because an ID would take priority over `--os-user-domain-name` when trying another user's login.
            "user_domain_name": "Default",
            "project_domain_name": "Default",
        }

    @property
    def settings(self) -> dict[str, str]:
        overrides = {_OVERRIDES[service]: url for service, url in self.endpoints.items()}
        return {"auth_type": "v3password", "identity_api_version": "3", "region_name": self.region, **overrides}

    @property
    def entry(self) -> CloudEntry:
        return CloudEntry(CLOUD, self.auth, self.settings, self.notes)


def clouds_yaml(entry: CloudEntry) -> str:
    return yaml.safe_dump({"clouds": {entry.name: {"auth": entry.auth, **entry.settings}}}, sort_keys=False)


def openrc(entry: CloudEntry) -> str:
    """Return a script for a POSIX shell. It first unsets the variables with which another cloud would take priority."""
    values = entry.auth | entry.settings
    exports = [f"export OS_{name.upper()}={shlex.quote(value)}" for name, value in values.items()]
    return "".join(f"{line}\n" for line in [*(f"unset {names}" for names in _LOGIN_VARIABLES), *exports])


async def read_credentials(client: Client, keystone: Keystone) -> Credentials:
    """Read the password, and find addresses of Keystone and its Cinder that work outside pods."""
    password = await _password(client, keystone)
    notes: list[str] = []
    identity = await _endpoint(client, keystone, notes)
    if identity is None:
        raise RefusedError(f"Keystone {keystone.metadata.name}", "has no Service yet", _wait_hint(keystone))
    endpoints = {"identity": identity}

    cinders = [item for item in await _cinders(client, keystone.metadata.namespace) if _uses(item, keystone)]
    if cinders:
        chosen = Key(cinders[0].metadata.namespace, cinders[0].metadata.name)
        if len(cinders) > 1:
            notes.append(f"{len(cinders)} Cinders use this Keystone; the block storage endpoint is that of {chosen}")
        if url := await _endpoint(client, cinders[0], notes):
            endpoints["block-storage"] = url
        else:
            notes.append(f"Cinder {chosen} has no Service yet; run this command again once it is Ready")

    settings = keystone.spec.bootstrap
    return Credentials(settings.admin_user, password, settings.region, endpoints, tuple(notes))


async def _password(client: Client, keystone: Keystone) -> str:
    """Read the operator's copy, which is exactly what `keystone-manage bootstrap` was given."""
    key = Key(keystone.metadata.namespace, f"{keystone.metadata.name}-bootstrap")
    try:
        secret = await client.get(SECRETS, key)
        return base64.b64decode(secret["data"]["password"]).decode()
    except (NotFound, KeyError) as error:
        raise RefusedError(
            f"Keystone {keystone.metadata.name}", "has no administrator yet", _wait_hint(keystone)
        ) from error


def _wait_hint(keystone: Keystone) -> str:
    return f"Run `moorage wait Keystone {keystone.metadata.name} -n {keystone.metadata.namespace}` first"


async def _cinders(client: Client, namespace: str) -> list[Cinder]:
    """List the Cinders that the user may see, those of `namespace` first."""
    for where in ("", namespace):
        try:
            listing = await client.list(CINDER, where)
        except Forbidden, NotFound:
            continue
        return sorted(listing.items, key=lambda item: item.metadata.namespace != namespace)
    return []


def _uses(cinder: Cinder, keystone: Keystone) -> bool:
    url = urlsplit(cinder.spec.keystone_endpoint)
    meta = keystone.metadata
    labels = (url.hostname or "").split(".")
    if labels == [meta.name]:
        return cinder.metadata.namespace == meta.namespace
    by_service = labels[:2] == [meta.name, meta.namespace] and labels[2:3] in ([], ["svc"])
    return by_service or url.netloc == urlsplit(keystone.public_endpoint).netloc


async def _endpoint(client: Client, owner: Keystone | Cinder, notes: list[str]) -> str | None:
    """Return the URL for clients outside pods, or None if there is none yet."""
    key = Key(owner.metadata.namespace, owner.metadata.name)
    port = owner.instance.profile.port
    public = owner.public_endpoint.rstrip("/").removesuffix("/v3") + "/v3"
    internal = urlsplit(public).netloc == urlsplit(owner.internal_endpoint).netloc
    try:
        service = await client.get(SERVICES, key)
    except (Forbidden, NotFound) as error:
        if internal and isinstance(error, NotFound):
            return None
        service = None
    if service is not None and is_on_one_machine(service):
        address = published_address(service, port) or f"{service['spec']['clusterIP']}:{port}"
        return f"http://{address}/v3"
    if internal:
        notes.append(
            f"{public} resolves only inside the cluster. From outside, run `kubectl -n {key.namespace} port-forward "
            f"service/{key.name} {port}` and replace that host with 127.0.0.1, or set spec.bootstrap.publicEndpoint"
        )
    return public


def is_on_one_machine(service: JsonObject) -> bool:
    """Whether a Service runs in one-machine mode, which is the only mode with loopback ClusterIPs."""
    try:
        return ip_address(service["spec"].get("clusterIP", "")).is_loopback
    except ValueError:
        return False


def save_credentials(path: Path, text: str) -> None:
    """Save credentials in a private file of their own, without replacing or hiding the user's other credentials."""
    target = Path(os.path.realpath(path))  # a symbolic link stays in place
    content = text.encode()

    try:
        if os.path.lexists(target):
            _check_replaceable(target)
        else:
            _check_hides_nothing(path)

        create_directory(target.parent, 0o700)
        write_atomic(target, _header(content) + content)
    except OSError as error:
        raise InputError("--out", f"{path} cannot be written: {error.strerror}", _FIX) from error


def _header(content: bytes) -> bytes:
    """Return the comment that marks a file as generated, with a checksum of its content.

    The checksum reveals any later edit, such as another entry.
    """
    return f"# Written by `moorage keystone credentials`, checksum {sha256(content).hexdigest()[:8]}\n".encode()


def _check_replaceable(path: Path) -> None:
    if not path.is_file():
        raise InputError("--out", f"{path} is not a regular file", _FIX)

    try:
        existing = read_limited(path, MEDIUM_FILE)
    except FileTooLarge as error:
        raise InputError(f"--out {path}", read_failure(error), "Name a new file") from None

    _, _, content = existing.partition(b"\n")
    if existing and existing != _header(content) + content:
        raise InputError("--out", f"{path} has content that this command did not write", "Name a new file")


def _check_hides_nothing(path: Path) -> None:
    """Raise InputError if a file at this path could hide the one that OpenStack clients use now.

    OpenStack clients read only the first file that they find, and start in the current folder.
    """
    for search_path in (CONFIG_FILES, SECURE_FILES):
        names = {Path(file).name for file in search_path}
        in_use = next(filter(os.path.exists, search_path), None)
        if in_use and path.name in names:
            raise InputError("--out", f"clients read only one {path.name}, so {path} could hide {in_use}", _FIX)
