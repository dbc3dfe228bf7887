"""The interface that each backend type implements, and rendering helpers that raise `Skip` on bad input."""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from moorage.keystone.connection.fault import Fault
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.schema.fielderror import FieldError

from .federation import native_claims
from .federation import sidecar as federation
from .federation.sidecar import PublicUrl, SidecarPart
from .field_checks import control_characters
from .render_inputs import Data, Document, RenderInputs


class Skip(Exception):
    """Aborts rendering with a Fault."""

    def __init__(self, reason: str, message: str, *, pending: bool = False, field: str = "") -> None:
        self.fault = Fault(reason, message, pending, field)
        super().__init__(message)

    @classmethod
    def of(cls, fault: Fault) -> Skip:
        """Keep the fault's type."""
        skip = cls(fault.reason, fault.message)
        skip.fault = fault
        return skip


@dataclass(frozen=True, slots=True)
class Rendered:
    """A backend's files by data key. `fields` names the spec field behind each file."""

    files: Mapping[str, bytes] = field(repr=False)
    part: SidecarPart | None = None
    fields: Mapping[str, str] = field(default_factory=dict)


class Variant(NamedTuple):
    """A backend type.

    Args:
        secrets: returns the distinct names of the referenced Secrets.
        render: returns the files, or raises Skip.
        volume: the pod volume that contains the files.
        main_file: returns the data key that represents the backend in messages.
    """

    secrets: Callable[[KeystoneIdentityBackend], tuple[str, ...]]
    render: Callable[[KeystoneIdentityBackend, RenderInputs], Rendered]
    volume: str
    main_file: Callable[[KeystoneIdentityBackend], str]


class RequiredSecret(NamedTuple):
    """A referenced Secret. `what` describes it in messages, and `reason` is reported if it is unusable."""

    what: str
    name: str
    reason: str
    field: str

    def data(self, inputs: RenderInputs) -> Data:
        found = inputs.secrets.get(self.name)
        if found is None:
            raise Skip(self.reason, f"{self.what} {self.name} does not exist", field=self.field)
        return found

    def content(self, inputs: RenderInputs, key: str) -> bytes:
        """Return a key's value, which must not be empty."""
        content = self.data(inputs).get(key)
        if not content:
            raise Skip(self.reason, f"key {key} of {self.what} {self.name} is missing or empty", field=self.field)
        return content

    def line(self, inputs: RenderInputs, key: str, *, empty: str = "") -> str:
        """Return a single line of text, without the trailing newline that `--from-file` often leaves.

        Args:
            empty: appended to the message for an empty value.
        """
        where = f"key {key} of {self.what} {self.name}"
        data = self.data(inputs)
        if key not in data:
            raise Skip(self.reason, f"{where} is missing", field=self.field)
        try:
            text = data[key].decode().rstrip("\r\n")
        except UnicodeDecodeError:
            raise Skip("UnsafeValue", f"{where} is not UTF-8 text", field=self.field) from None
        if not text:
            raise Skip(self.reason, f"{where} is empty{empty}", field=self.field)
        if next(control_characters("", text), None):
            raise Skip("UnsafeValue", f"{where} contains a control character", field=self.field)
        return text


# --- federated backends


def require_public_url(backend: KeystoneIdentityBackend, inputs: RenderInputs) -> PublicUrl:
    """Return the public URL from which redirect URIs and endpoints are built."""
    if not inputs.base:
        raise Skip("PublicEndpointUnknown", "the public address of the Keystone is not known yet", pending=True)
    base = federation.base_of(inputs.base)
    if base is None:
        reference = backend.spec.keystone_ref
        where = f"{'spec' if reference.is_external else 'bootstrap'}.publicEndpoint of {reference.label}"
        raise Skip("PublicEndpointUnsupported", f"{where} {federation.endpoint_problem(inputs.base)}")
    return base


def document(inputs: RenderInputs) -> Document:
    found = inputs.document
    if isinstance(found, Document):
        return found
    fault = found or Fault("MetadataUnavailable", "the provider's metadata has not been read yet", pending=True)
    raise Skip.of(fault)


def require_safe_names(backend: KeystoneIdentityBackend, errors: Iterable[FieldError]) -> None:
    """Skip the backend if it has errors, or names that are unsafe in files, paths or headers."""
    for error in errors:
        raise Skip("UnsafeValue", f"{error.path}: {error.detail}")

    block = federation.federated(backend)
    name = backend.metadata.name
    if not federation.PROVIDER_ID.fullmatch(federation.provider_name(backend)):
        raise Skip("UnsafeValue", "the provider name may contain only letters, digits, -, _ and, after the first, dots")
    if not federation.ID.fullmatch(block.protocol_id if block else ""):
        raise Skip("UnsafeValue", "the protocol name may contain only letters, digits, - and _")

    if backend.spec.keystone_ref.is_external:
        for error in native_claims.check(backend.spec):
            raise Skip("ClaimUnusable", f"{error.path}: {error.detail}")
        return

    if federation.data_key(backend, "conf") in federation.RESERVED_KEYS:
        raise Skip(
            "NameUnusable",
            f"a federated backend may not be called {name}: its files would replace the sidecar's own",
        )
    if len(federation.data_key(backend, "idp-metadata.xml")) > federation.KEY_LIMIT:
        raise Skip("NameUnusable", "the name of this backend is too long for the data keys of a Secret")
    if why := federation.claims_fault(backend):
        raise Skip("ClaimUnusable", why)
