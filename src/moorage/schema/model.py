"""Base classes for the pydantic models from which CRDs are generated.

Models check types only. Bounds and CEL rules go into the CRD, where the API server enforces them.
"""

from typing import Any, ClassVar, Literal, NamedTuple

from pydantic import BaseModel, ConfigDict, Field
from pydantic.fields import FieldInfo

from moorage.core.meta import JsonObject, Key, Ref

from .rule import Rule

ListType = Literal["atomic", "map", "set"]


class Marks(NamedTuple):
    """CRD metadata that `field` attaches to a pydantic field."""

    bounds: tuple[tuple[str, Any], ...] = ()
    rules: tuple[Rule, ...] = ()
    default_in_schema: bool = True
    example: Any = None
    required_in_schema: bool = True


def field(
    default: Any = ...,
    *,
    doc: str,
    alias: str | None = None,
    minimum: float | None = None,
    maximum: float | None = None,
    min_length: int | None = None,
    max_length: int | None = None,
    pattern: str | None = None,
    min_items: int | None = None,
    max_items: int | None = None,
    min_properties: int | None = None,
    max_properties: int | None = None,
    list_type: ListType | None = None,
    list_map_keys: tuple[str, ...] = (),
    map_type: Literal["atomic", "granular"] | None = None,
    format: str | None = None,
    rules: tuple[Rule, ...] = (),
    default_in_schema: bool = True,
    example: Any = None,
    required_in_schema: bool = True,
) -> Any:
    """Declare a model field.

    Args:
        default: omit for a required field, or pass None for an optional one. The API server applies any other default,
            unless `default_in_schema` is False.
        doc: the description in the CRD, `explain` and the reference.
        alias: the JSON name, if it is not the attribute in camelCase (`treeDN`).
        list_type: `set` and `map` refuse duplicates. In a spec, the CRD declares every list as atomic.
        map_type: `granular` lets several field managers share a free-form block that has no nested blocks.
        format: an OpenAPI format, such as `int32` or `date-time`.
        rules: CEL rules for this field.
        example: a valid value, shown in the CRD and by `explain`.
        required_in_schema: False if a CEL rule requires the field instead, so that the refusal can give a reason.

    The other arguments are the OpenAPI constraints of the same name.
    """
    given = {
        "minimum": minimum,
        "maximum": maximum,
        "minLength": min_length,
        "maxLength": max_length,
        "pattern": pattern,
        "minItems": min_items,
        "maxItems": max_items,
        "minProperties": min_properties,
        "maxProperties": max_properties,
        "format": format,
        "x-kubernetes-list-type": list_type,
        "x-kubernetes-list-map-keys": list(list_map_keys) or None,
        "x-kubernetes-map-type": map_type,
    }
    bounds = tuple((name, value) for name, value in given.items() if value is not None)
    marks = Marks(bounds, tuple(rules), default_in_schema, example, required_in_schema)
    info: FieldInfo = Field(default, alias=alias, description=doc) if alias else Field(default, description=doc)
    info.metadata.append(marks)
    return info


class Model(BaseModel):
    """Base of resource models: immutable, with camelCase names in JSON.

    Attributes:
        rules: CEL rules for the whole object.
        unknown: how undeclared fields are treated.
    """

    # Input is hidden because it may be a secret. Validators are built on first use to keep start-up fast.
    model_config = ConfigDict(frozen=True, validate_by_name=True, hide_input_in_errors=True, defer_build=True)
    rules: ClassVar[tuple[Rule, ...]] = ()
    unknown: ClassVar[Literal["ignore", "allow", "forbid"]] = "ignore"

    def __init_subclass__(cls, **options: Any) -> None:
        super().__init_subclass__(**options)
        cls.model_config.update({"extra": cls.unknown, "alias_generator": cls.wire_name})

    @classmethod
    def alias_of(cls, attribute: str) -> str:
        """A field's name in JSON."""
        return cls.model_fields[attribute].alias or attribute

    def model_dump(
        self, *, by_alias: bool | None = False, exclude_unset: bool = False, exclude_none: bool = False, **options: Any
    ) -> JsonObject:
        """Serialize the model like pydantic, but in JSON mode by default, so that tuples become lists."""
        options.setdefault("mode", "json")
        return super().model_dump(by_alias=by_alias, exclude_unset=exclude_unset, exclude_none=exclude_none, **options)

    def __setattr__(self, name: str, value: Any) -> None:
        # pydantic would raise ValidationError, which the reconciler takes for an unparseable stored object.
        raise AttributeError(f"{type(self).__name__} is frozen: {name} cannot be set")

    def __delattr__(self, name: str) -> None:
        raise AttributeError(f"{type(self).__name__} is frozen: {name} cannot be deleted")

    @staticmethod
    def wire_name(attribute: str) -> str:
        first, *others = attribute.split("_")
        return first + "".join(word.capitalize() for word in others)

    def to_wire(self) -> JsonObject:
        """Serialize to JSON, omitting unset and None fields."""
        return self.model_dump(by_alias=True, exclude_unset=True, exclude_none=True)


class OwnerReference(Model):
    """metav1.OwnerReference."""

    api_version: str
    kind: str
    name: str
    uid: str
    controller: bool = False
    block_owner_deletion: bool = False


class ObjectMeta(Model):
    """metav1.ObjectMeta. Undeclared fields are preserved, and timestamps are RFC 3339 strings."""

    unknown = "allow"

    name: str = ""
    namespace: str = ""
    uid: str = ""
    resource_version: str = ""
    generation: int = 0
    labels: dict[str, str] = Field(default_factory=dict)  # a plain {} would be copied deeply for each object
    annotations: dict[str, str] = Field(default_factory=dict)
    finalizers: tuple[str, ...] = ()
    owner_references: tuple[OwnerReference, ...] = ()
    creation_timestamp: str | None = None
    deletion_timestamp: str | None = None
    deletion_grace_period_seconds: int | None = None


class Resource(Model):
    """Base class for custom resources. Subclasses add `spec` and `status`."""

    api_version: str = ""
    kind: str = ""
    metadata: ObjectMeta = ObjectMeta()

    @property
    def key(self) -> Key:
        return Key(self.metadata.namespace, self.metadata.name)

    @property
    def ref(self) -> Ref:
        return Ref(self.api_version, self.kind, self.key, self.metadata.uid)


class StoredCondition(Model):
    """One aspect of the resource's current state."""

    type: str = field(
        doc="Type of condition in CamelCase.",
        max_length=316,
        pattern=r"^([a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*/)?(([A-Za-z0-9][-A-Za-z0-9_.]*)?[A-Za-z0-9])$",
    )
    status: Literal["True", "False", "Unknown"] = field(doc="Status of the condition: True, False or Unknown.")
    observed_generation: int | None = field(
        None, doc="The metadata.generation that the condition was set for.", minimum=0, format="int64"
    )
    last_transition_time: str = field(doc="When the status last changed.", format="date-time")
    reason: str = field(
        doc="The cause of the last transition, one CamelCase word.",
        min_length=1,
        max_length=1024,
        pattern=r"^[A-Za-z]([A-Za-z0-9_,:]*[A-Za-z0-9_])?$",
    )
    message: str = field(doc="A human-readable explanation. May be empty.", max_length=32768)


def conditions_field() -> Any:
    return field(
        (),
        doc="The resource's current state. Ready summarizes the other conditions.",
        list_type="map",
        list_map_keys=("type",),
        default_in_schema=False,
    )
