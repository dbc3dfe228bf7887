"""Build the REST client for a PocketIDInstance, and keep the in-memory cache for each server."""

from collections.abc import Callable, Iterable
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from functools import partial
from typing import Any, Final
from weakref import WeakKeyDictionary

from moorage.core import conditions
from moorage.core.edits import CHANGE_HELD_BACK
from moorage.core.health import Verdict, health_of
from moorage.core.meta import JsonObject, Key, annotations_of, controller_of, is_terminating, key_of, status_of, text_at
from moorage.core.pending_edits import without_notice
from moorage.http.sessions import Sessions
from moorage.kube.resources import SECRETS
from moorage.pocketid import metrics
from moorage.pocketid.instance.workload.children import ENCRYPTION_KEY
from moorage.pocketid.rest.caller import SharedState
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.listings import Listing
from moorage.pocketid.rest.memory_budget import MemoryBudget, ServerUsage
from moorage.pocketid.rest.models import Access, Api, Client, Group, User, nfc
from moorage.pocketid.rest.requests import Server
from moorage.pocketid.rest.rows import keep_truncated
from moorage.pocketid.rest.version import UNSUPPORTED_TTL, Feature, Support, Version
from moorage.pocketid.tenancy.selection import declared_issuer, external_address, status_is_current
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.named_objects import named_objects
from moorage.pocketid.types.references import LEAVE, READY
from moorage.runtime.context import ReconcileContext

from .credentials import ClientUnavailable, credential_of, data_text, key_source

_A_DAY: Final = timedelta(days=1)
_END: Final = "-----END CERTIFICATE-----"


@dataclass(frozen=True, slots=True)
class InstanceInfo:
    """The parts of an instance that other controllers need.

    Args:
        url: the address that the operator uses; empty until known.
        ready: whether the server works at the current address. `why` is the condition's message.
        version: None before the first probe.
        min_spacing, last_rotated: the spacing and time of scheduled rotations.
        retains_objects: whether objects stay on the server when their resources are deleted.
        is_down: whether the server has stopped responding. A refused API key, in contrast, stops no login.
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
    verdict: Verdict = Verdict.UNKNOWN
    is_down: bool = False


@dataclass(frozen=True, slots=True)
class NarrowedGrant:
    """A grant that the server reduced. It is not sent again before `until`."""

    public: bool
    sent: Access
    granted: Access
    until: datetime


@dataclass
class ServerCache:
    """Data about one server, shared by all reconciles and lost on restart.

    Args:
        skew: how far the server's clock is ahead.
        unsupported: features that the server ignored, and when.
        refused: rejected logo URLs, and when to retry them.
        narrowed: reduced grants, by client and API.
        pending_owners: UID and key of the resource that is creating or adopting a client, by client ID or name. This
            excludes concurrent reconciles until the status is written. Add entries with `reserve`.
        pushed: digest of the last pushed secret, by UID. Digests of user-chosen values are never persisted.
        restricted: clients that had groups, by UID, and since when they have had none.
        scopes_checked: the write scopes that each credential lacks, and when they were checked.
        issuers_checked: when each expected issuer was last compared with the server's, and not found to differ.
    """

    clients: Listing[Client] = field(default_factory=lambda: Listing(lambda client: nfc(client.name), keep_truncated))
    groups: Listing[Group] = field(default_factory=Listing)
    apis: Listing[Api] = field(default_factory=Listing)
    users: Listing[User] = field(default_factory=lambda: Listing(lambda user: user.username.casefold()))
    skew: timedelta = timedelta(0)
    unsupported: dict[Feature, datetime] = field(default_factory=dict)
    version: Version | None = None
    refused: dict[str, datetime] = field(default_factory=dict)
    narrowed: dict[tuple[str, str], NarrowedGrant] = field(default_factory=dict)
    pending_owners: dict[str, tuple[str, Key]] = field(default_factory=dict)
    pushed: dict[str, str] = field(default_factory=dict, repr=False)
    restricted: dict[str, datetime | None] = field(default_factory=dict)
    scopes_checked: dict[str, tuple[tuple[str, ...], datetime]] = field(default_factory=dict)
    issuers_checked: dict[str, datetime] = field(default_factory=dict)
    scale: ServerUsage = field(default_factory=lambda: MemoryBudget().of(""), repr=False)
    shared: SharedState = field(default_factory=SharedState, repr=False)
    _claims_by_uid: dict[str, set[str]] = field(default_factory=dict, init=False, repr=False)

    def note_version(self, version: Version | None) -> None:
        """Forget what an earlier version answered, since an upgrade also migrates the data."""
        if version in (None, self.version):
            return

        if self.version is not None:
            for listing in self.listings:
                listing.expire()
            self.scopes_checked.clear()
            self.narrowed.clear()
        self.unsupported.clear()
        self.version = version

    def unsupported_features(self, version: Version | None, now: datetime) -> dict[Feature, datetime]:
        """Return the ignored features. A new version resets them; entries that contradict the version expire.

        Pass only the version of a Ready instance, since other instances know nothing about the server.
        """
        self.note_version(version)
        return {
            feature: since
            for feature, since in self.unsupported.items()
            if now < since + UNSUPPORTED_TTL or version is None or version.supports(feature) is not Support.YES
        }

    @property
    def listings(self) -> tuple[Listing[Any], ...]:
        return self.clients, self.groups, self.apis, self.users

    def evict(self) -> None:
        for listing in self.listings:
            listing.evict()

    def reserve(self, claim: str, uid: str, key: Key) -> None:
        """Record a resource as the pending owner of a client ID or name."""
        self.pending_owners[claim] = uid, key
        self._claims_by_uid.setdefault(uid, set()).add(claim)

    def release(self, uid: str) -> None:
        """Drop a resource's pending ownership claims. Every reconcile calls this, so it must not visit the others."""
        for claim in self._claims_by_uid.pop(uid, ()):
            owner = self.pending_owners.get(claim)
            if owner is not None and owner[0] == uid:
                del self.pending_owners[claim]

    def clock(self, remote: PocketID, now: datetime) -> datetime:
        """Estimate the server's time from its latest response. A skew of a day or more is ignored."""
        if remote.date is not None and abs(remote.date - now) < _A_DAY:
            self.skew = remote.date - now
        return now + self.skew


class ServerCaches:
    """The caches of all servers, under one memory budget."""

    def __init__(self, instances: Callable[[], Iterable[JsonObject]]) -> None:
        self._instances = instances
        self._servers: dict[str, ServerCache] = {}
        self._weights = MemoryBudget(users=self._users)

    def of(self, url: str) -> ServerCache:
        if url not in self._servers:
            self.prune()
            scale = self._weights.of(url)
            found = self._servers[url] = ServerCache(scale=scale)
            scale.evict = found.evict
        return self._servers[url]

    def prune(self) -> None:
        """Drop the caches of servers that no instance points to."""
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
    spec = instance["spec"]
    status = status_of(instance)
    ready = conditions.find(conditions.from_wire(status.get("conditions")), READY)
    url = _url(instance)
    recorded = status_is_current(instance)
    health = health_of(instance)
    # A hold leaves the server running, and must not delay a removal of access.
    runs_during_hold = ready is not None and ready.reason == CHANGE_HELD_BACK and health.verdict is Verdict.WORKING
    serves = runs_during_hold or (ready is not None and ready.is_true)
    return InstanceInfo(
        key=key_of(instance),
        url=url,
        issuer=(declared_issuer(instance) or url).rstrip("/"),
        ready=serves and recorded,
        why=without_notice(ready.message) if ready is not None and recorded else "it has not been checked yet",
        version=_recorded_version(instance),
        terminating=is_terminating(instance),
        min_spacing=(spec.get("OIDCClientRotation") or {}).get("minSpacing"),
        last_rotated=status.get("lastRotatedClientSecret"),
        retains_objects=annotations_of(instance).get(LEAVE) == "true",
        verdict=health.verdict,
        is_down=health.is_failing and health.reason == "Unreachable",
    )


def _recorded_version(instance: JsonObject) -> Version | None:
    text = status_of(instance).get("version")
    return Version.of(text) if text else None


def _url(instance: JsonObject) -> str:
    url: str = external_address(instance) or status_of(instance).get("url") or ""
    return url.rstrip("/")


def protected_secret_error(ctx: ReconcileContext, secret: JsonObject) -> str:
    """Return an error message if an instance holds or names the Secret.

    Otherwise a user who can write clients but not read Secrets could send the admin key to their own server.
    """
    instance = _instance_using(ctx, secret)
    if not instance:
        return ""

    return f"Secret {secret['metadata']['name']} holds keys of PocketIDInstance {instance}; name another Secret"


def _instance_using(ctx: ReconcileContext, secret: JsonObject) -> str:
    key = key_of(secret)

    for instance in ctx.cache.list(INSTANCE.resource, key.namespace):
        named = (item.name for item in named_objects(instance["spec"]) if item.kind == "Secret")
        if key_source(instance)[0] == key or key.name in (*named, _tls_secret_name(instance)):
            return key_of(instance).name

    owner = controller_of(secret)
    if owner is not None and owner.kind == INSTANCE.kind:
        return owner.key.name

    # This Secret has no controller, and outlives its instance.
    return key.name.removesuffix(ENCRYPTION_KEY) if key.name.endswith(ENCRYPTION_KEY) else ""


def build_client(ctx: ReconcileContext, instance: JsonObject) -> PocketID | ClientUnavailable:
    url = _url(instance)
    if not url:
        return ClientUnavailable("the address of the server is not known yet")

    credential = credential_of(instance, partial(ctx.cache.get, SECRETS))
    if isinstance(credential, ClientUnavailable):
        return credential

    certificate = _certificate(ctx, instance)
    own = _serves_tls(instance)
    if own and certificate is None:
        return ClientUnavailable("the Secret that spec.tls names holds no certificate under tls.crt")

    cache = server_cache(ctx, url)
    server = Server(url, credential, certificate, own, _recorded_version(instance))
    return PocketID(ctx.http.calls, server, metrics.record_request, cache.scale, cache.shared)


def _serves_tls(instance: JsonObject) -> bool:
    return instance["spec"].get("external") is None and bool(_tls_secret_name(instance))


def _tls_secret_name(instance: JsonObject) -> str:
    """The status names the Secret while the loss of `spec.tls` is held, so that the server stays reachable."""
    return text_at(instance, "spec", "tls", "secretRef", "name") or text_at(instance, "status", "tlsSecretName")


def _certificate(ctx: ReconcileContext, instance: JsonObject) -> bytes | None:
    """Return a deployed server's leaf certificate. It is pinned, so its hostname need not match."""
    if not _serves_tls(instance):
        return None
    named = Key(instance["metadata"]["namespace"], _tls_secret_name(instance))
    secret = ctx.cache.get(SECRETS, named)
    text = data_text(secret, "tls.crt") if secret is not None else ""
    own, end, _ = text.partition(_END)
    return f"{own}{end}\n".encode() if end else None


def server_cache(ctx: ReconcileContext, url: str) -> ServerCache:
    return _caches(ctx).of(url)


def expire_lists(ctx: ReconcileContext, resource: JsonObject) -> None:
    """Make the next reconciles fetch the lists of a resource's server again."""
    url = (status_of(resource).get("instance") or {}).get("url")
    if url:
        for listing in server_cache(ctx, url).listings:
            listing.expire()


def prune_caches(ctx: ReconcileContext) -> None:
    _caches(ctx).prune()


def _caches(ctx: ReconcileContext) -> ServerCaches:
    if ctx.http not in _CACHES:
        _CACHES[ctx.http] = ServerCaches(partial(ctx.cache.list, INSTANCE.resource))
    return _CACHES[ctx.http]
