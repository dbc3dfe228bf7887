"""Recognize a directory product by its root entry, and describe how it marks a disabled account."""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from enum import StrEnum
from typing import TYPE_CHECKING, Final

from moorage.keystone.backend_settings.ldap.disabled_accounts import ACCOUNT_CONTROL, ACCOUNT_LOCK

if TYPE_CHECKING:
    from ldap3 import Connection

PAGING_FIXED: Final = 30
"""First major version of Keystone that reads every page of an LDAP search."""

_ACTIVE_DIRECTORY_CAPABILITY: Final = "1.2.840.113556.1.4.800"
PAGED_RESULTS_CONTROL: Final = "1.2.840.113556.1.4.319"
_FREEIPA_EXTENSIONS: Final = "2.16.840.1.113730.3.8.10."
_ROOT_ATTRIBUTES: Final = (
    "defaultNamingContext",
    "namingContexts",
    "supportedCapabilities",
    "supportedControl",
    "supportedExtension",
    "vendorVersion",
)


class Product(StrEnum):
    ACTIVE_DIRECTORY = "Active Directory"
    FREEIPA = "FreeIPA"
    DIRECTORY_SERVER = "389 Directory Server"
    OTHER = "LDAP"


DISABLED_FLAGS: Final = {
    Product.ACTIVE_DIRECTORY: ACCOUNT_CONTROL,
    Product.FREEIPA: ACCOUNT_LOCK,
    Product.DIRECTORY_SERVER: ACCOUNT_LOCK,
}


@dataclass(frozen=True, slots=True)
class RootEntry:
    """A server's description of itself. `default_context` is "" if it has several trees and prefers none."""

    product: Product = Product.OTHER
    default_context: str = ""
    naming_contexts: tuple[str, ...] = ()
    supports_paging: bool = False

    @property
    def resolves_nesting(self) -> bool:
        """Whether Keystone's `group_ad_nesting` is known to work."""
        return self.product is Product.ACTIVE_DIRECTORY


def read_root_entry(connection: Connection) -> RootEntry:
    """Read the root entry with one request. A server that hides it counts as another product."""
    from ldap3 import BASE  # slow to load, and offline commands need only the tables above
    from ldap3.core.exceptions import LDAPOperationResult

    with suppress(LDAPOperationResult):
        if connection.search("", "(objectClass=*)", BASE, attributes=list(_ROOT_ATTRIBUTES)):
            return root_entry_of(connection.response[0]["raw_attributes"])
    return RootEntry()


def root_entry_of(attributes: Mapping[str, list[bytes]]) -> RootEntry:
    values = {
        name.lower(): tuple(value.decode(errors="replace") for value in found or ())
        for name, found in attributes.items()
    }
    contexts = tuple(filter(None, values.get("namingcontexts", ())))
    preferred = values.get("defaultnamingcontext") or contexts
    return RootEntry(
        product=_product(values),
        default_context=preferred[0] if len(preferred) == 1 else "",
        naming_contexts=contexts,
        supports_paging=PAGED_RESULTS_CONTROL in values.get("supportedcontrol", ()),
    )


def _product(values: Mapping[str, tuple[str, ...]]) -> Product:
    if _ACTIVE_DIRECTORY_CAPABILITY in values.get("supportedcapabilities", ()):
        return Product.ACTIVE_DIRECTORY
    if any(name.startswith(_FREEIPA_EXTENSIONS) for name in values.get("supportedextension", ())):
        return Product.FREEIPA
    if any(version.startswith("389-Directory") for version in values.get("vendorversion", ())):
        return Product.DIRECTORY_SERVER
    return Product.OTHER
