"""From a PocketIDInstance to its server: what the status says of it, and a client with its API key.

Enters: the world and an instance as it stands on the wire. Leaves: Facts, a REST client, or one sentence why there is none. It asks the
server nothing. Shared memory (lists of a moment ago) belongs to a world and is empty after a restart.
Source: spec/pocketid.md 1.6, 2.1, 3.3; contracts of issue 5.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from typing import Final
from weakref import WeakKeyDictionary

from moorage.core import conditions
from moorage.core.meta import JsonObject, Key, controller_of, is_terminating, key_of
from moorage.core.secret import SecretText
from moorage.core.secret_data import secret_bytes
from moorage.http.sessions import Sessions
from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics
from moorage.pocketid.rest.client import Access, Api, Client, Feature, Group, PocketID, Server, User, Version, nfc
from moorage.pocketid.rest.listings import Listing
from moorage.pocketid.rest.memory_budget import MemoryBudget, ServerUsage
from moorage.pocketid.rest.rows import keep_truncated
from moorage.pocketid.rest.version import UNSUPPORTED_TTL, Support
from moorage.pocketid.tenancy.selection import status_is_current
from moorage.pocketid.types.instance import KEY_SUFFIX, KEY_TOKEN
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.references import LEAVE, READY
from moorage.runtime.context import ReconcileContext

_A_DAY: Final = timedelta(days=1)
_END: Final = "-----END CERTIFICATE-----"


@dataclass(frozen=True, slots=True)
class InstanceInfo:
    """What other rooms need to know of an instance.

    Args:
        url: where we reach it; "" while that is not known.
        issuer: what its tokens name; without a trailing slash.
        ready: Ready is True, and of this address; `why` is the condition's message otherwise.
        version: as it last said; None before the first look.
        least_spacing, last_rotated: of scheduled rotations, as spec and status hold them.
        leaves: what belongs to it stays at the server, whatever is deleted.
    """

    key: Key
    url: str
    issuer: str
    ready: bool
    why: str
    version: Version | None
    terminating: bool = False
    min_spacing: str | None = None
    last_rotated: str | None = None
    retains_objects: bool = False


@dataclass(frozen=True, slots=True)
class ClientUnavailable:
    """There is no API client, and why."""

    why: str


@dataclass(frozen=True, slots=True)
class NarrowedGrant:
    """What the server made of a grant on an API for a client that was public or not, and until when it is not sent again."""

    public: bool
    sent: Access
    granted: Access
    until: datetime


@dataclass
class ServerCache:
    """What all passes share of one server.

    `skew`: how far its clock is ahead of ours. `lacks`: features that the server of `version` turned out not to have, and when. `refused`: logo URLs that it refused, and until
    when they are not tried again. `narrowed`: grants by client and API. `takers`: uid and key of the resource whose pass
    makes or adopts a client, by its id or name, from then until its status tells: of two passes at once the second one must not take it, too. `pushed`: by
    uid the mark of the declared secret that was pushed last; a digest of what a person chose is nowhere but here. `restricted`: by uid the clients that
    had groups, and since when they have none.
    """

    clients: Listing[Client] = field(default_factory=lambda: Listing(lambda client: nfc(client.name), keep_truncated))
    groups: Listing[Group] = field(default_factory=Listing)
    apis: Listing[Api] = field(default_factory=Listing)
    users: Listing[User] = field(default_factory=Listing)
    skew: timedelta = timedelta(0)
    unsupported: dict[Feature, datetime] = field(default_factory=dict)
    version: Version | None = None
    refused: dict[str, datetime] = field(default_factory=dict)
    narrowed: dict[tuple[str, str], NarrowedGrant] = field(default_factory=dict)
    pending_owners: dict[str, tuple[str, Key]] = field(default_factory=dict)
    pushed: dict[str, str] = field(default_factory=dict, repr=False)
    restricted: dict[str, datetime | None] = field(default_factory=dict)
    scale: ServerUsage = field(default_factory=lambda: MemoryBudget().of(""), repr=False)

    def unsupported_features(self, version: Version | None, now: datetime) -> dict[Feature, datetime]:
        """What a server of this version turned out not to have, and when: forgotten with the version; against the version's word it counts for an hour.

        Args:
            version: of an instance that is Ready; another one, which was never let in, knows nothing of the server. None: it does not tell, and
                nothing is forgotten.
        """
        if version not in (None, self.version):
            self.version = version
            self.unsupported.clear()
        return {
            feature: since
            for feature, since in self.unsupported.items()
            if now < since + UNSUPPORTED_TTL or version is None or version.supports(feature) is not Support.YES
        }

    def evict(self) -> None:
        """Keep no list."""
        for listing in (self.clients, self.groups, self.apis, self.users):
            listing.evict()

    def release(self, uid: str) -> None:
        """The resource takes nothing: it is held back, or its status tells by now what it has."""
        for claim in [claim for claim, (pending_owner, _) in self.pending_owners.items() if pending_owner == uid]:
            del self.pending_owners[claim]

    def clock(self, remote: PocketID, now: datetime) -> datetime:
        """The server's time by its latest answer, else by what was known of its clock; no clock is a day wrong."""
        if remote.date is not None and abs(remote.date - now) < _A_DAY:
            self.skew = remote.date - now
        return now + self.skew


class ServerCaches:
    """What a process remembers of all servers that PocketIDInstances name.

    Args:
        instances: those of all namespaces, as they stand now.
    """

    def __init__(self, instances: Callable[[], Iterable[JsonObject]]) -> None:
        self._instances = instances
        self._servers: dict[str, ServerCache] = {}
        self._weights = MemoryBudget(users=self._users)

    def of(self, url: str) -> ServerCache:
        """What it remembers of one; with a new one goes what nobody names any more."""
        if url not in self._servers:
            self.prune()
            scale = self._weights.of(url)
            found = self._servers[url] = ServerCache(scale=scale)
            scale.evict = found.evict
        return self._servers[url]

    def prune(self) -> None:
        """Forget the servers that nobody names any more: deleted, or at another address."""
        named = {instance_info(item).url for item in self._instances()}
        for url in self._servers.keys() - named:
            self._weights.forget(url)
            del self._servers[url]

    def _users(self) -> dict[str, set[str]]:
        found: dict[str, set[str]] = {}
        for info in map(instance_info, self._instances()):
            if info.ready:
                found.setdefault(info.url, set()).add(info.key.namespace)
        return found


_CACHES: Final[WeakKeyDictionary[Sessions, ServerCaches]] = WeakKeyDictionary()


def instance_info(instance: JsonObject) -> InstanceInfo:
    """What the wire object says."""
    spec, status = instance["spec"], instance.get("status") or {}
    ready = conditions.find(conditions.from_wire(status.get("conditions")), READY)
    url, recorded = (spec.get("external") or {}).get("url") or status.get("url") or "", status_is_current(instance)
    return InstanceInfo(
        key=key_of(instance),
        url=url.rstrip("/"),
        issuer=(spec.get("appUrl") or url).rstrip("/"),
        ready=ready is not None and ready.is_true and recorded,
        why=ready.message if ready is not None and recorded else "it has not been checked yet",
        version=Version.of(status["version"]) if status.get("version") else None,
        terminating=is_terminating(instance),
        min_spacing=(spec.get("OIDCClientRotation") or {}).get("minSpacing"),
        last_rotated=status.get("lastRotatedClientSecret"),
        retains_objects=(instance["metadata"].get("annotations") or {}).get(LEAVE) == "true",
    )


def key_source(instance: JsonObject) -> tuple[Key, str]:
    """The Secret with the API key, and the key of its data."""
    external, name = instance["spec"].get("external"), instance["metadata"]["name"]
    namespace = instance["metadata"]["namespace"]
    if external is not None:
        ref = external["apiKeySecretRef"]
        return Key(namespace, ref["name"]), ref["key"]
    stored = (instance.get("status") or {}).get("staticApiKeySecretName")
    return Key(namespace, stored or f"{name}{KEY_SUFFIX}"), KEY_TOKEN


def protected_secret_error(ctx: ReconcileContext, secret: JsonObject) -> str:
    """Why a Secret is not read for clients and users: an instance keeps its keys in it; "" when none does.

    Else whoever may write clients, and not read Secrets, could have the administrator's key sent to a server of theirs.
    """
    namespace, owner = secret["metadata"].get("namespace", ""), controller_of(secret)
    named = [item for item in ctx.cache.list(INSTANCE.resource, namespace) if key_source(item)[0] == key_of(secret)]
    if not named and (owner is None or owner.kind != INSTANCE.kind):
        return ""
    name = named[0]["metadata"]["name"] if named else owner.key.name if owner else ""
    return f"Secret {secret['metadata']['name']} holds keys of PocketIDInstance {name}; name another Secret"


def build_client(ctx: ReconcileContext, instance: JsonObject) -> PocketID | ClientUnavailable:
    """A client for one pass, with the API key as the Secret holds it now."""
    info = instance_info(instance)
    if not info.url:
        return ClientUnavailable("the address of the server is not known yet")
    source, name = key_source(instance)
    secret = ctx.cache.get(SECRETS, source)
    if secret is None:
        return ClientUnavailable(f"Secret {source} with the API key does not exist")
    api_key = data_text(secret, name)
    if not api_key:
        return ClientUnavailable(f"the API key under key {name} of Secret {source} is missing, empty or not UTF-8 text")
    certificate, own = _certificate(ctx, instance), _serves_tls(instance)
    if own and certificate is None:
        return ClientUnavailable("the Secret that spec.tls names holds no certificate under tls.crt")
    server = Server(info.url, SecretText(api_key), certificate, own)
    return PocketID(ctx.http.calls, server, metrics.record_request, server_cache(ctx, info.url).scale)


def _serves_tls(instance: JsonObject) -> bool:
    """Whether a server that we deployed speaks TLS itself."""
    return instance["spec"].get("external") is None and instance["spec"].get("tls") is not None


def _certificate(ctx: ReconcileContext, instance: JsonObject) -> bytes | None:
    """The certificate that a server of ours shows: it alone is trusted, by whatever name, since nobody else has its key."""
    if not _serves_tls(instance):
        return None
    named = Key(instance["metadata"]["namespace"], instance["spec"]["tls"]["secretRef"]["name"])
    secret = ctx.cache.get(SECRETS, named)
    text = data_text(secret, "tls.crt") if secret is not None else ""
    own, end, _ = text.partition(_END)
    return f"{own}{end}\n".encode() if end else None


def server_cache(ctx: ReconcileContext, url: str) -> ServerCache:
    """The shared lists of a server."""
    return _caches(ctx).of(url)


def prune_caches(ctx: ReconcileContext) -> None:
    """An instance is gone: what is remembered of servers that no other names goes, too."""
    _caches(ctx).prune()


def _caches(ctx: ReconcileContext) -> ServerCaches:
    if ctx.http not in _CACHES:
        _CACHES[ctx.http] = ServerCaches(partial(ctx.cache.list, INSTANCE.resource))
    return _CACHES[ctx.http]


def data_text(secret: JsonObject, name: str, *, whole: bool = False) -> str:
    """A value of a Secret; "" when it is absent or no base64.

    Args:
        whole: the value as it is, with what is no UTF-8 replaced; else without trailing line ends, and "" when it is no UTF-8.
    """
    try:
        raw = secret_bytes(secret, name)
        return raw.decode(errors="replace") if whole else raw.decode().rstrip("\r\n")
    except UnicodeDecodeError:
        return ""
