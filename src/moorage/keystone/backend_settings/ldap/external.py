"""Restrict the LDAP settings of an ExternalKeystone, whose processes also serve directories that we cannot see."""

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING, Final

from moorage.core.invisible import escaped
from moorage.keystone.types.backend import Ldap
from moorage.schema.fielderror import FieldError, forbidden

from .options import KNOWN, WRITABLE
from .trust import PLAIN_TEXT_LINE, implies_start_tls, trust_conflict, uses_tls, verifies_certificate

if TYPE_CHECKING:
    from moorage.keystone.types.external import Spec as ExternalSpec

FILE_ONLY: Final = frozenset({"connection_timeout", "group_ad_nesting", "randomize_urls"})
"""Options that Keystone's domain configuration API refuses."""
_SHARED: Final = "libldap applies it to every directory of the cloud"


def errors(ldap: Ldap, extra: Mapping[str, str], keystone: ExternalSpec | None) -> Iterator[FieldError]:
    """Check what can be checked. `keystone` is None if the ExternalKeystone is not known."""
    yield from _process_wide(ldap, extra)
    if keystone is None:
        return
    if uses_tls(ldap, extra) and not keystone.ldap_ca_file:
        why = "TLS needs a CA bundle on the Keystone hosts: name it in spec.ldapCAFile of the ExternalKeystone"
        yield forbidden("spec.ldap.url", f"{why}. {PLAIN_TEXT_LINE}" if implies_start_tls(ldap, extra) else why)
    if keystone.domain_config == "API":
        yield from _api_errors(ldap, extra)


def section(values: Mapping[str, str], keystone: ExternalSpec, *, tls: bool) -> dict[str, str]:
    """Adapt an `[ldap]` section to the cloud's hosts."""
    dropped = WRITABLE | {"tls_cacertfile", "tls_cacertdir"}
    kept = {name: value for name, value in values.items() if name not in dropped}
    trust = {"tls_cacertfile": keystone.ldap_ca_file} if tls and keystone.ldap_ca_file else {}
    return kept | trust


def _process_wide(ldap: Ldap, extra: Mapping[str, str]) -> Iterator[FieldError]:
    if not verifies_certificate(extra):
        yield forbidden(_path("tls_req_cert"), f"{_SHARED}: remove it, and add the CA to the ldapCAFile")
    if "tls_cacertdir" in extra:
        yield forbidden(_path("tls_cacertdir"), f"{_SHARED}: use spec.ldapCAFile of the ExternalKeystone")
    elif trust_conflict(ldap, extra):
        yield forbidden("spec.ldap.url", "mixing ldap:// and ldaps:// can break the cloud's other directories: use one")
    if "debug_level" in extra:
        yield forbidden(_path("debug_level"), f"{_SHARED}, and may log their passwords: remove it")


def _api_errors(ldap: Ldap, extra: Mapping[str, str]) -> Iterator[FieldError]:
    for name in sorted(extra):
        if name in FILE_ONLY or name not in KNOWN.keys() | WRITABLE:
            yield forbidden(_path(name), "Keystone's domain configuration API does not accept this option: remove it")
    why = "with domainConfig API, only the pool's timeout keeps a silent directory from blocking Keystone's workers"
    if ldap.pool and not ldap.pool.enabled:
        yield forbidden("spec.ldap.pool.enabled", f"{why}: set it to true")
    timeout = extra.get("pool_connection_timeout", "1").strip()
    if not timeout.isdecimal() or not timeout.strip("0"):
        yield forbidden(_path("pool_connection_timeout"), f"{why}: write at least 1")


def _path(option: str) -> str:
    return f"spec.extraOptions[{escaped(option)}]"
