"""Resolve a resource's PocketIDInstance once per reconcile."""

from collections.abc import Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.version import Feature, Support
from moorage.pocketid.tenancy.namespaces import trusts
from moorage.pocketid.tenancy.selection import NotSelected, bound_instance, select, withdrawn_from
from moorage.pocketid.types.api import PocketIDAPI
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.types.oidcclient import PocketIDOIDCClient
from moorage.pocketid.types.references import LEAVE, BoundInstance
from moorage.pocketid.types.user import PocketIDUser
from moorage.pocketid.types.usergroup import PocketIDUserGroup
from moorage.runtime.context import ReconcileContext

from .client_factory import InstanceInfo, build_client, instance_info
from .credentials import ClientUnavailable

type Dependent = PocketIDOIDCClient | PocketIDUser | PocketIDUserGroup | PocketIDAPI


@dataclass(frozen=True, slots=True)
class InstanceBinding:
    """The instance that a client, user, group or API belongs to.

    Args:
        instances: all instances at the start of the reconcile. Ownership checks after an await read the cache again.
        obj, info: the instance, or None if none is selected or the bound one is gone.
        previous: the instance in the status, if the resource now selects another one.
        trusted: whether the resource's namespace may create administrators and adopt existing objects.
        client: the REST client. If it is None, `client_error` explains why.
        withdrawn: the instance no longer allows the namespace, so the resource may only remove access.
    """

    instances: Sequence[JsonObject] = field(repr=False)
    obj: JsonObject | None = field(default=None, repr=False)
    info: InstanceInfo | None = None
    selection_error: str = ""
    selection_reason: str = "InstanceSelectionError"
    previous: BoundInstance | None = None
    trusted: bool = False
    ready: bool = False
    not_ready_message: str = ""
    client: PocketID | None = field(default=None, repr=False, compare=False)
    client_error: str = ""
    withdrawn: bool = False

    @property
    def instance(self) -> BoundInstance | None:
        """The value for `status.instance`."""
        info = self.info
        return None if info is None else BoundInstance(namespace=info.key.namespace, name=info.key.name, url=info.url)

    @property
    def issuer(self) -> str:
        return self.info.issuer if self.info else ""

    @property
    def retains_objects(self) -> bool:
        """Whether the instance is annotated to keep all its objects in Pocket-ID."""
        return self.info is not None and self.info.retains_objects

    def certainly_supports(self, feature: Feature) -> bool:
        """Whether the server reports a release that has the feature."""
        version = self.info.version if self.info else None
        return version is not None and version.supports(feature) is Support.YES

    def require_selected(self, resync: float) -> Waiting | None:
        return Waiting(self.selection_reason, self.selection_error, after=resync) if self.selection_error else None

    def require_ready(self, resync: float, *, keep_ready: bool) -> Waiting | None:
        """Wait for the instance. Users, groups and APIs stay Ready meanwhile; clients do not."""
        if self.ready or self.info is None:
            return None
        message = f"PocketIDInstance {self.info.key} is not ready: {self.not_ready_message}"
        return Waiting("InstanceNotReady", message, after=resync, keep=keep_ready)

    def require_client(self, resync: float, *, keep_ready: bool) -> Waiting | None:
        return None if self.client else Waiting("APIClientNotReady", self.client_error, after=resync, keep=keep_ready)

    def retention_message(self, subject: str, *, by_policy: bool) -> str:
        """Explain why an object outlives its resource. Empty if it should be deleted."""
        if by_policy:
            return f"{subject} stays in Pocket-ID because deletionPolicy is Retain"
        if self.info is not None and self.info.retains_objects:
            return f"{subject} stays in Pocket-ID because PocketIDInstance {self.info.key} has annotation {LEAVE}"
        return ""


def bind_instance(ctx: ReconcileContext, resource: Dependent) -> InstanceBinding:
    """Follow the selector, or `status.instance` if the resource is being deleted."""
    instances = ctx.cache.list(INSTANCE.resource)
    bound = resource.status.instance
    namespace = resource.metadata.namespace
    deleting = bool(resource.metadata.deletion_timestamp)

    # Only a client can exist in Pocket-ID before its status names the instance.
    may_be_unrecorded = bound is None and bool(instances) and isinstance(resource, PocketIDOIDCClient)
    if deleting and not may_be_unrecorded:
        obj = bound_instance(bound, instances)
        previous = None
    else:
        selection = select(resource.spec.instance_selector, namespace, instances, bound)
        if isinstance(selection, NotSelected):
            return _without_selection(ctx, resource, instances, selection)
        obj = selection.instance
        previous = selection.left

    if obj is None:
        return InstanceBinding(instances)
    return replace(
        _connected(ctx, instances, obj, deleting=deleting), previous=previous, trusted=trusts(obj, namespace)
    )


def _without_selection(
    ctx: ReconcileContext, resource: Dependent, instances: Sequence[JsonObject], selection: NotSelected
) -> InstanceBinding:
    """Report why no instance is selected. A withdrawn namespace keeps its connection, so that it can remove access."""
    watched = ctx.cache.reflector(INSTANCE.resource).namespace
    hint = f" (the operator watches only namespace {watched})" if watched else ""
    home = withdrawn_from(
        resource.spec.instance_selector, resource.metadata.namespace, instances, resource.status.instance
    )

    binding = InstanceBinding(instances)
    if home is not None and not isinstance(resource, PocketIDAPI):
        binding = replace(_connected(ctx, instances, home, deleting=False), withdrawn=True)
        hint += ". Until then, only removals of access are applied"
    return replace(binding, selection_error=selection.why + hint, selection_reason=selection.reason)


def _connected(
    ctx: ReconcileContext, instances: Sequence[JsonObject], obj: JsonObject, *, deleting: bool
) -> InstanceBinding:
    info = instance_info(obj)
    client = build_client(ctx, obj)
    if isinstance(client, PocketID):
        client.on_unknown_route = partial(ctx.enqueue, INSTANCE.resource, info.key)  # to read the version again

    # A terminating instance still serves deletions.
    closed = info.terminating and not deleting
    return InstanceBinding(
        instances,
        obj,
        info,
        ready=info.ready and not closed,
        not_ready_message="it is being deleted" if closed else info.why,
        client=None if isinstance(client, ClientUnavailable) else client,
        client_error=f"PocketIDInstance {info.key}: {client.why}" if isinstance(client, ClientUnavailable) else "",
    )
