"""The inputs for rendering a backend besides its spec: Secrets, provider metadata and the public URL."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from datetime import datetime, timedelta
from typing import TYPE_CHECKING, Final

from moorage.keystone.connection.fault import Fault

if TYPE_CHECKING:
    from moorage.core.edits import HeldChange
    from moorage.keystone.types.external import Spec as ExternalSpec

DOCUMENT_LIMIT: Final = 262144
"""Largest metadata document from any source, in bytes."""
HOST_DIRECTORY: Final = "/etc/keystone/moorage-federation"
"""Default directory of the web server's files on the hosts of an ExternalKeystone."""
STAND_IN: Final = "moorage-plan-stand-in"
"""Replaces a credential that a plan lacks. No probe sends it, because a failed login could lock the account."""
type Data = Mapping[str, bytes]


class Expired(Fault):
    """The provider's metadata has passed its validUntil, so the copy in effect must not be used either."""


@dataclass(frozen=True, slots=True)
class Document:
    """A validated OIDC discovery document or SAML EntityDescriptor.

    Args:
        ports: TCP ports of the provider endpoints that the sidecar calls.
        fetched: None for a declared document.
        valid_until: when the document or its last signing certificate expires.
        stale: a later fetch failed, for the reason in `why`.
        expires: when the document must no longer be used.
        max_age: the cache lifetime that the provider allows.
    """

    content: bytes = field(repr=False)
    introspection_endpoint: str = ""
    ports: frozenset[int] = frozenset()
    fetched: datetime | None = None
    valid_until: datetime | None = None
    stale: bool = False
    why: str = ""
    expires: datetime | None = None
    max_age: timedelta | None = None
    jwks_uri: str = ""


@dataclass(frozen=True, slots=True)
class RenderInputs:
    """Everything needed to render a backend.

    Args:
        secrets: decoded Secrets by name, including the SAML key pair. None marks a missing one.
        base: Keystone's public URL without `/v3` or a trailing slash. Empty while unknown.
        document: the provider's metadata, or why it is unavailable. None for LDAP.
        directory: where the web server's files lie on the hosts of an ExternalKeystone.
        external: the spec of the backend's ExternalKeystone, if it has one and that exists.
        held: why the provider's addresses and credentials in effect must stay, if they must.
        is_removal: the settings are those in effect with one part of a held LDAP edit.
    """

    secrets: Mapping[str, Data | None] = field(default_factory=dict, repr=False)
    base: str = ""
    document: Document | Fault | None = None
    directory: str = HOST_DIRECTORY
    external: ExternalSpec | None = None
    held: HeldChange | None = None
    is_removal: bool = False


@dataclass(frozen=True, slots=True, repr=False)
class FilesInEffect:
    """The files that came from outside a backend's spec.

    Args:
        credential: the OIDC client document, or the SAML service provider's private key.
        certificates: the CAs of all OIDC providers, or the SAML service provider's certificate.
    """

    document: bytes
    credential: bytes
    certificates: bytes
