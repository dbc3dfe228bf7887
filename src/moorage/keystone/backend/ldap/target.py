"""Derive a probe's connection and search settings from an LDAP backend."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from moorage.core.secret import SecretText
from moorage.keystone.types.backend import Ldap, LdapGroups, LdapUsers

from .options import TRUE_WORDS
from .trust import verifies_certificate
from .variant import BindCredentials, uses_enabled_defaults


@dataclass(frozen=True, slots=True)
class Tree:
    """The search for one kind of entry. `kind` is its field in `spec.ldap`: users or groups."""

    kind: str
    base: str
    query: str
    name_attribute: str


@dataclass(frozen=True, slots=True)
class Target:
    """Connection and search settings for a probe.

    Args:
        ca_secret: name of the Secret that `ca` comes from.
        addresses: the IP address that Keystone sees for each host name.
        probe_at: the annotation value, which triggers a probe when it changes.
    """

    urls: tuple[str, ...]
    start_tls: bool
    verify: bool
    ca: bytes | None
    user: str
    password: SecretText
    base: str
    query: str
    subtree: bool
    ca_secret: str = ""
    addresses: tuple[tuple[str, str], ...] = ()
    probe_at: str = ""
    name_attribute: str = "sn"
    id_attribute: str = "cn"
    groups: Tree | None = None
    aliases: str = "default"
    chase_referrals: bool = False
    inverts_enabled: bool = False


def split_urls(url: str) -> tuple[str, ...]:
    """Like Keystone, separate addresses at commas and whitespace."""
    return tuple(url.replace(",", " ").split())


def adds_any(urls: Iterable[str], current: str) -> bool:
    """Whether one of `urls` is missing from the `url` option `current`."""
    return not {url.rstrip("/") for url in urls} <= {url.rstrip("/") for url in split_urls(current)}


def target_of(ldap: Ldap, extra: dict[str, str], credentials: BindCredentials, ca: bytes | None) -> Target:
    users = _tree("users", ldap.users, "inetOrgPerson", "sn")
    return Target(
        urls=split_urls(ldap.url),
        start_tls=extra.get("use_tls", "").lower() in TRUE_WORDS,
        verify=verifies_certificate(extra),
        ca=ca,
        user=credentials.username,
        password=SecretText(credentials.password),
        base=users.base,
        query=users.query,
        subtree=extra.get("query_scope") == "sub",
        ca_secret=ldap.tls.ca_bundle_secret_ref.name if ldap.tls else "",
        name_attribute=users.name_attribute,
        id_attribute=ldap.users.id_attribute or "cn",
        groups=_tree("groups", ldap.groups, "groupOfNames", "ou") if ldap.groups else None,
        aliases=extra.get("alias_dereferencing", "default"),
        chase_referrals=extra.get("chase_referrals", "").lower() in TRUE_WORDS,
        inverts_enabled=uses_enabled_defaults(extra) and "enabled" not in extra.get("user_attribute_ignore", ""),
    )


def _tree(kind: str, spec: LdapUsers | LdapGroups, default_class: str, default_name: str) -> Tree:
    query = f"(&{spec.filter or ''}(objectClass={spec.object_class or default_class})({spec.id_attribute or 'cn'}=*))"
    return Tree(kind, spec.tree_dn, query, spec.name_attribute or default_name)
