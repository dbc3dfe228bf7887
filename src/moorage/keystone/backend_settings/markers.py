"""The markers by which any installation can tell which backend owns an object in Keystone.

An identity provider's marker ends its description. A domain's is a tag, and also covers its LDAP configuration.
"""

import re
from itertools import batched
from typing import TYPE_CHECKING, Final, NamedTuple

from moorage.openstack.identity.federation_models import IdentityProvider

from .adoption import reclaims

if TYPE_CHECKING:
    from moorage.keystone.types.backend import KeystoneIdentityBackend
    from moorage.openstack.identity.client import Domain

CREATED: Final = "created"
ADOPTED: Final = "adopted"
KEPT: Final = "kept"
"""Does not say who created the object. Used on a deployed Keystone, and in markers that lack an origin."""

RESTRICTION_DIGEST_LENGTH: Final = 8
MAX_RESTRICTIONS: Final = 250
"""These fill ten of the 80 tags that a domain may have."""

_TAG_LIMIT: Final = 255
_DIGESTS_PER_TAG: Final = 25
_TAG: Final = re.compile(r"moorage:(?P<origin>created|adopted):(?P<uid>[\w-]+):(?P<namespace>[\w-]*):(?P<name>[\w.-]*)")
_LINEAGE: Final = re.compile(r"moorage:lineage:(?P<backend>\w+):(?P<sources>[\w.]+)")
_RESTRICTIONS: Final = "moorage:restrictions:"
_DESCRIPTION: Final = re.compile(
    r"(?P<separator> \| )?KeystoneIdentityBackend (?P<namespace>[\w-]*)/(?P<name>[\w.-]+)"
    r" \(uid (?P<uid>[\w-]+)\), (?P<origin>created|adopted|kept) by Moorage"
)
_RETAINED: Final = re.compile(
    r"Retained by Moorage with its users, whose backend was deleted \(source (?P<source>\w+)\)"
    r"(; deletion (?P<deletion>\w+))?(; authorization_ttl was (?P<ttl>\d+|unset))?"
)


class Owner(NamedTuple):
    """The backend that a marker names. The UID identifies it, because a domain tag may truncate a long name."""

    namespace: str
    name: str
    uid: str


class Lineage(NamedTuple):
    """Digests of a backend's name and of its settings. These tags outlive the backend.

    Args:
        sources: one for each setting that decides its users' IDs.
        restrictions: one for each line that keeps users out.
    """

    backend: str
    sources: tuple[str, ...]
    restrictions: tuple[str, ...] = ()

    @property
    def tags(self) -> tuple[str, ...]:
        batches = batched(self.restrictions, _DIGESTS_PER_TAG, strict=False)
        restrictions = (_RESTRICTIONS + ".".join(batch) for batch in batches)
        return f"moorage:lineage:{self.backend}:{'.'.join(self.sources)}", *restrictions


def lineage_of(domain: Domain) -> Lineage | None:
    found = next(filter(None, map(_LINEAGE.fullmatch, domain.tags)), None)
    if found is None:
        return None

    lists = (tag.removeprefix(_RESTRICTIONS) for tag in domain.tags if tag.startswith(_RESTRICTIONS))
    restrictions = sorted(digest for text in lists for digest in text.split("."))
    return Lineage(found["backend"], tuple(found["sources"].split(".")), tuple(restrictions))


def owner_of(obj: Domain | IdentityProvider | None) -> Owner | None:
    found = _marker(obj)
    return Owner(found["namespace"], found["name"], found["uid"]) if found else None


def origin_of(obj: Domain | IdentityProvider | None) -> str:
    """Return CREATED, ADOPTED or KEPT, or "" without a marker."""
    found = _marker(obj)
    return found["origin"] if found else ""


class Retention(NamedTuple):
    """The description of a provider that no backend owns any longer.

    Args:
        source: a digest of how its users are identified.
        deletion: a digest of the UID of the backend that ended its users' access. Release 0.9.0 recorded none.
        ttl: its `authorization_ttl` before that, or "unset". It is empty if that was left as it is.
    """

    source: str
    deletion: str = ""
    ttl: str = ""

    @property
    def description(self) -> str:
        text = f"Retained by Moorage with its users, whose backend was deleted (source {self.source})"
        text += f"; deletion {self.deletion}"
        return f"{text}; authorization_ttl was {self.ttl}" if self.ttl else text


def retention_of(provider: IdentityProvider) -> Retention | None:
    found = _RETAINED.search(provider.description)
    return Retention(**found.groupdict("")) if found else None


def describes_adoption(description: str) -> bool:
    found = _DESCRIPTION.search(description)
    return found is not None and found["origin"] == ADOPTED


def describes_kept(description: str) -> bool:
    found = _DESCRIPTION.search(description)
    return found is not None and found["origin"] == KEPT


def is_marked_by(obj: Domain | IdentityProvider | None, backend: KeystoneIdentityBackend) -> bool:
    """A backend that was restored during its deletion writes no marker of its own, and goes by the one it reclaims."""
    owner = owner_of(obj)
    if owner is None:
        return False
    return owner.uid == backend.metadata.uid or (
        bool(backend.metadata.deletion_timestamp) and reclaims(backend, owner.uid)
    )


def _marker(obj: Domain | IdentityProvider | None) -> re.Match[str] | None:
    if isinstance(obj, IdentityProvider):
        return _DESCRIPTION.search(obj.description)
    return next(filter(None, map(_TAG.fullmatch, obj.tags)), None) if obj else None


def marked_tags(domain: Domain, backend: KeystoneIdentityBackend, origin: str) -> tuple[str, ...]:
    meta = backend.metadata
    return (*unmarked_tags(domain), f"moorage:{origin}:{meta.uid}:{meta.namespace}:{meta.name}"[:_TAG_LIMIT])


def unmarked_tags(domain: Domain) -> tuple[str, ...]:
    return tuple(tag for tag in domain.tags if not _is_marker(tag))


def _is_marker(tag: str) -> bool:
    return bool(_TAG.fullmatch(tag) or _LINEAGE.fullmatch(tag)) or tag.startswith(_RESTRICTIONS)


def marked_description(text: str | None, backend: KeystoneIdentityBackend, origin: str) -> str:
    meta = backend.metadata
    marker = f"KeystoneIdentityBackend {meta.namespace}/{meta.name} (uid {meta.uid}), {origin} by Moorage"
    return marker if text is None else f"{text} | {marker}"


def unmarked_description(provider: IdentityProvider) -> str | None:
    """Return the provider's description without the ownership marker, or None if it had no description.

    Keystone distinguishes an empty description from none.
    """
    found = _DESCRIPTION.fullmatch(provider.description)
    if provider.description_is_null or (found and not found["separator"]):
        return None
    return _DESCRIPTION.sub("", provider.description)
