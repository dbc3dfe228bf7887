"""Sources of a deployed server's environment variables, as in a container's `valueFrom`."""

from moorage.schema.model import Model, field
from moorage.schema.rule import Rule

from .references import ConfigMapKey, SecretKey

_SOURCES = ("secretKeyRef", "configMapKeyRef", "fieldRef", "resourceFieldRef", "fileKeyRef")


class PodField(Model):
    """A field of the pod."""

    field_path: str = field(doc="Path of the field.", min_length=1, max_length=1024)
    api_version: str | None = field(None, doc="API version of the path; default: v1.", max_length=64)


class ContainerResource(Model):
    """A resource request or limit of a container."""

    resource: str = field(doc="The resource, such as limits.memory.", min_length=1, max_length=253)
    container_name: str | None = field(None, doc="Name of the container.", max_length=63)
    divisor: int | str | None = field(None, doc="Unit of the value; default: 1.")


class FileKey(Model):
    """A variable in an env file on one of the pod's volumes."""

    volume_name: str = field(doc="Name of the volume.", min_length=1, max_length=63)
    path: str = field(doc="Path of the file in the volume.", min_length=1, max_length=1024)
    key: str = field(doc="Name of the variable in the file.", min_length=1, max_length=253)
    optional: bool = field(False, doc="Whether the file or the key may be missing.")


class ValueSource(Model):
    """Exactly one source. The operator reads a Secret; the pod reads any other source when it starts."""

    rules = (
        Rule(
            " + ".join(f"(has(self.{name}) ? 1 : 0)" for name in _SOURCES) + " == 1",
            f"exactly one of {', '.join(_SOURCES)} must be set",
        ),
    )

    secret_key_ref: SecretKey | None = field(None, doc="The key of a Secret in the same namespace.")
    config_map_key_ref: ConfigMapKey | None = field(None, doc="The key of a ConfigMap in the same namespace.")
    field_ref: PodField | None = field(None, doc="A field of the pod.")
    resource_field_ref: ContainerResource | None = field(None, doc="A resource request or limit.")
    file_key_ref: FileKey | None = field(None, doc="A variable in an env file.")


def secret_of(source: ValueSource | None) -> SecretKey | None:
    return source.secret_key_ref if source is not None else None


def read_by_pod(source: ValueSource | None) -> ValueSource | None:
    """Return the source unless it is a Secret."""
    return source if secret_of(source) is None else None
