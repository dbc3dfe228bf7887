"""Constants, reference types and fields shared by the Pocket-ID resources."""

from typing import Any, Final, Literal

from moorage.schema.model import Model, StoredCondition, conditions_field, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import HealthStatus, health_field, last_handled_field

GROUP: Final = "pocketid.internal"
VERSION: Final = "v1alpha1"
ALLOW_WEAKER: Final = f"{GROUP}/allow-weaker-settings"
"""Annotation; "true" lets the spec's defaults lift the restrictions that a client or user has in Pocket-ID."""
REPLACING: Final = "true, replacing "
"""Prefix of an accepted regeneration request."""
AWAITED: Final = "awaitedID"
"""Status field for the ID that a group or API is waiting to take over."""
LEAVE: Final = f"{GROUP}/leave-objects"
"""Instance annotation; "true" leaves all objects on the server and skips the deletion wait."""
DELETE: Final = f"{GROUP}/delete-from-pocket-id"
"""Annotation; "true" deletes the user, group or API with the resource, whatever deletionPolicy says."""
READY: Final = "Ready"
MANAGED_BY: Final = "managed-by"
OPERATOR: Final = "pocket-id-operator"
CATEGORIES: Final = ("moorage",)
READY_COLUMN: Final = Column(READY, "string", ".status.conditions[?(@.type=='Ready')].status")
REASON_COLUMN: Final = Column("Reason", "string", ".status.conditions[?(@.type=='Ready')].reason", priority=1)
AGE_COLUMN: Final = Column("Age", "date", ".metadata.creationTimestamp")
SUBDOMAIN: Final = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$"
LABEL: Final = r"^[a-z0-9]([-a-z0-9]*[a-z0-9])?$"
PERMISSION_KEY: Final = r"^[!#-\[\]-~]+$"
"""Visible ASCII without quote and backslash, as scopes are written: RFC 6749, 3.3."""
DATA_KEY: Final = r"^[-._a-zA-Z0-9]+$"
DURATION: Final = (
    r"^[-+]?(0|([0-9]+([.][0-9]*)?|[.][0-9]+)(ns|us|ms|s|m|h))(([0-9]+([.][0-9]*)?|[.][0-9]+)(ns|us|ms|s|m|h))*$"
)
"""Go duration syntax, as read by CEL's `duration()`. It has no unit for days."""


def object_name(doc: str, **more: Any) -> Any:
    return field(*more.pop("default", ()), doc=doc, min_length=1, max_length=253, pattern=SUBDOMAIN, **more)


NAMESPACE: Final[Any] = field(doc="Name of a namespace.", min_length=1, max_length=63, pattern=LABEL)
ALL_NAMESPACES: Final = "*"
ALLOWED_NAMESPACE: Final[Any] = field(
    doc='Name of a namespace, or "*" for all.', min_length=1, max_length=63, pattern=rf"^\*$|{LABEL}"
)


def inherited_namespaces_field() -> Any:
    return field(
        None,
        doc="Namespaces that were already using it while spec.allowedNamespaces was omitted. They stay allowed until"
        " that field is set.",
        list_type="atomic",
    )


def namespace_name(doc: str) -> Any:
    return field(None, doc=doc, min_length=1, max_length=63, pattern=LABEL)


def namespaces(doc: str) -> Any:
    return field(None, doc=doc, max_items=2048, list_type="set")


def reads(*fields: str) -> str:
    """Build a CEL guard that the durations parse, so that a syntax error is reported only once."""
    return " && ".join(f"{field}.matches('{DURATION}')" for field in fields)


def within(low: str, high: str) -> tuple[Rule, ...]:
    """Build a range rule for a duration. An empty `high` means no upper limit."""
    upper = f" && duration(self) <= duration('{high}')" if high else ""
    span = f"from {low} to {high}" if high else f"of at least {low}"
    message = f"must be a duration in Go syntax, such as 90m or 24h, {span}"
    return (Rule(f"self.matches('{DURATION}') && duration(self) >= duration('{low}'){upper}", message),)


class SecretKey(Model):
    """One key of a Secret in the namespace of the resource."""

    name: str = object_name("Name of the Secret.")
    key: str = field(doc="Key in its data.", min_length=1, max_length=253, pattern=DATA_KEY)
    optional: bool | None = field(None, doc="Whether the Secret or the key may be missing, where the field allows it.")


class ConfigMapKey(Model):
    """One key of a ConfigMap in the namespace of the resource."""

    name: str = object_name("Name of the ConfigMap.")
    key: str = field(doc="Key in its data.", min_length=1, max_length=253, pattern=DATA_KEY)
    optional: bool | None = field(None, doc="Whether the ConfigMap or the key may be missing.")


class SecretName(Model):
    """A Secret in the namespace of the resource."""

    name: str = object_name("Name of the Secret.")


class ObjectName(Model):
    """An object of another kind, in the namespace of the resource unless another is named."""

    name: str = object_name("Name of the object.")
    namespace: str | None = namespace_name("Namespace of the object; default: that of the resource.")


class Claim(Model):
    """A claim that tokens carry."""

    key: str = field(doc="Name of the claim.", min_length=1, max_length=255)
    value: str = field(doc="Value of the claim.", min_length=1, max_length=4096)


class Requirement(Model):
    """One condition on a label."""

    key: str = field(doc="The label.", min_length=1, max_length=317)
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"] = field(doc="How the label relates to the values.")
    values: tuple[str, ...] | None = field(None, doc="Values, for In and NotIn.", list_type="atomic", max_items=64)


class LabelSelector(Model):
    """Labels of an object; all conditions must hold, and an empty selector matches everything."""

    match_labels: dict[str, str] | None = field(None, doc="Labels with exactly these values.", max_properties=64)
    match_expressions: tuple[Requirement, ...] | None = field(
        None, doc="Further conditions.", list_type="atomic", max_items=64
    )


class BoundInstance(Model):
    """The PocketIDInstance that an object belongs to.

    Users, groups and APIs record it before creation. A client records it afterwards, and is found again by ID or name
    if that status is lost.
    """

    namespace: str = field(doc="Namespace of the instance.")
    name: str = field(doc="Name of the instance.")
    url: str = field("", doc="Address of the server when the object was last reconciled.", default_in_schema=False)


def selector_field() -> Any:
    return field(
        None,
        doc="Labels of the PocketIDInstance that the object belongs to, in any namespace;"
        " exactly one must match. Without it every instance matches.",
    )


def policy_field() -> Any:
    return field(
        "Delete",
        doc="What happens to the object in Pocket-ID when this resource is deleted: Delete deletes it, Retain"
        " leaves it there.",
    )


def release_policy_field(noun: str) -> Any:
    return field(
        None,
        doc=f"What happens to the {noun} when this resource is deleted. Delete deletes it, and Retain leaves it as it"
        " is. If omitted, it is deleted if Moorage created it. An adopted one only loses what this resource added.",
    )


def restriction_field(default: bool | int, doc: str, **bounds: Any) -> Any:
    """Declare a setting whose omission lifts no restriction. The API server must therefore not fill it in."""
    return field(
        default, doc=f"{doc} If omitted, a stricter value in Pocket-ID stays.", default_in_schema=False, **bounds
    )


def stated_defaults_field() -> Any:
    return field(
        None,
        doc="Security settings whose default the spec states. Such a line lifts a restriction only when it is written.",
        list_type="atomic",
    )


def managed_claims_field() -> Any:
    return field(
        None,
        doc="Keys of the claims that the spec has declared. Omitting spec.customClaims removes only these.",
        list_type="atomic",
    )


def observed_generation_field() -> Any:
    return field(None, doc="The generation last reconciled.", format="int64")


class BoundStatus(Model):
    """Status fields of every resource that belongs to an instance."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    health: HealthStatus | None = health_field()
    last_handled_reconcile_at: str | None = last_handled_field()
    observed_generation: int | None = observed_generation_field()
    instance: BoundInstance | None = field(None, doc="The instance whose server holds this object.")


class ReleasableStatus(BoundStatus):
    """Status fields of a group or API that decide what deleting the resource does."""

    created_id: str | None = field(
        None, alias="createdID", doc="ID of the object that Moorage created for this resource. Any other is adopted."
    )
    adopted_with: tuple[str, ...] | None = field(
        None,
        doc="The claims or access that the object had when it was adopted. A release keeps them.",
        list_type="atomic",
    )
    explicit_deletion_policy: bool | None = field(
        None, doc="Whether spec.deletionPolicy is known to be written. Up to release 0.9, it defaulted to Delete."
    )
