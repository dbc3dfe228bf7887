"""The interface that each backend type implements, and rendering helpers that raise `Skip` on bad input."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.schema.fielderror import FieldError

from .federation import sidecar as federation
from .federation.sidecar import Base, Part
from .finding import control_characters
from .render_inputs import Data, Document, Fault, Materials


class Skip(Exception):
    """Aborts rendering with a Fault."""

    def __init__(self, reason: str, message: str, *, pending: bool = False) -> None:
        self.fault = Fault(reason, message, pending)
        super().__init__(message)


@dataclass(frozen=True, slots=True)
class Rendered:
    """A backend's files by data key. `fields` names the spec field behind each file."""

    files: Mapping[str, bytes] = field(repr=False)
    part: Part | None = None
    fields: Mapping[str, str] = field(default_factory=dict)


class Variant(NamedTuple):
    """A backend type.

    Args:
        secrets: returns the distinct names of the referenced Secrets.
        render: returns the files, or raises Skip.
        volume: the pod volume that contains the files.
        main_file: returns the data key that represents the backend in messages.
        document: data key suffix of the provider metadata, if any.
    """

    secrets: Callable[[KeystoneIdentityBackend], tuple[str, ...]]
    render: Callable[[KeystoneIdentityBackend, Materials], Rendered]
    volume: str
    sign: Callable[[KeystoneIdentityBackend], str]
    document: str = ""


class Wanted(NamedTuple):
    """A referenced Secret. `what` describes it in messages, and `reason` is reported if it is unusable."""

    what: str
    name: str
    reason: str

    def data(self, materials: Materials) -> Data:
        found = materials.secrets.get(self.name)
        if found is None:
            raise Skip(self.reason, f"{self.what} {self.name} does not exist")
        return found

    def content(self, materials: Materials, key: str) -> bytes:
        """Return a key's value, which must not be empty."""
        content = self.data(materials).get(key)
        if not content:
            raise Skip(self.reason, f"key {key} of {self.what} {self.name} is missing or empty")
        return content

    def line(self, materials: Materials, key: str, *, empty: str = "") -> str:
        """Return a single line of text, without the trailing newline that `--from-file` often leaves.

        Args:
            empty: appended to the message for an empty value.
        """
        where = f"key {key} of {self.what} {self.name}"
        data = self.data(materials)
        if key not in data:
            raise Skip(self.reason, f"{where} is missing")
        try:
            text = data[key].decode().rstrip("\r\n")
        except UnicodeDecodeError:
            raise Skip("UnsafeValue", f"{where} is not UTF-8 text") from None
        if not text:
            raise Skip(self.reason, f"{where} is empty{empty}")
        if next(control_characters("", text), None):
            raise Skip("UnsafeValue", f"{where} holds a control character")
        return text


# --- federated backends


def public(backend: KeystoneIdentityBackend, materials: Materials) -> Base:
    """Return the public URL from which redirect URIs and endpoints are built."""
    if not materials.base:
        raise Skip("PublicEndpointUnknown", "the public address of the Keystone is not known yet", pending=True)
    base = federation.base_of(materials.base)
    if base is None:
        where = f"bootstrap.publicEndpoint of Keystone {backend.spec.keystone_ref.name}"
        raise Skip("PublicEndpointUnsupported", f"{where} {federation.endpoint_doubt(materials.base)}")
    return base


def document(materials: Materials) -> Document:
    found = materials.document
    if isinstance(found, Document):
        return found
    fault = found or Fault("MetadataUnavailable", "the provider's metadata has not been read yet", pending=True)
    raise Skip(fault.reason, fault.message, pending=fault.pending)


def checked(backend: KeystoneIdentityBackend, complaints: Iterable[FieldError]) -> None:
    """Skip the backend if it has errors, or names that are unsafe in files, paths or headers."""
    for complaint in complaints:
        raise Skip("UnsafeValue", f"{complaint.path}: {complaint.detail}")
    block, name = federation.federated(backend), backend.metadata.name
    for what, text in (
        ("provider", federation.provider_name(backend)),
        ("protocol", block.protocol_id if block else ""),
    ):
        if not federation.ID.fullmatch(text):
            raise Skip("UnsafeValue", f"the {what} name may hold letters, digits, - and _ only")
    if federation.data_key(backend, "conf") in federation.RESERVED_KEYS:
        raise Skip(
            "NameUnusable",
            f"a federated backend may not be called {name}: its files would take the sidecar's own place",
        )
    if len(federation.data_key(backend, "idp-metadata.xml")) > federation.KEY_LIMIT:
        raise Skip("NameUnusable", "the name of this backend is too long for the data keys of a Secret")
    if why := federation.claims_fault(backend):
        raise Skip("ClaimUnusable", why)
