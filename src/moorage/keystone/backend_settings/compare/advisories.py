"""List Keystone's published vulnerabilities, and warn about those in the settings that a backend renders."""

from collections.abc import Iterator, Mapping
from typing import Final, NamedTuple

from moorage.core.invisible import escaped
from moorage.keystone.backend_settings.ldap.options import TRUE_WORDS
from moorage.keystone.types.backend import Spec
from moorage.openstack.releases import Version, major_of_tag, version_of_tag
from moorage.schema.fielderror import FieldError, forbidden


class Advisory(NamedTuple):
    """`fixes` has the first fixed release of each series. Earlier series have none, and later ones need none."""

    id: str
    title: str
    fixes: tuple[Version, ...]


ENABLED_FLAG: Final = Advisory(
    "OSSA-2026-007", "users who are disabled in LDAP can log in", ((25, 0, 1), (26, 1, 1), (27, 0, 1), (28, 0, 1))
)
_RESCOPING_FIXED: Final = ((27, 0, 2), (28, 0, 2), (29, 0, 2))
_DELEGATED_TOKENS_FIXED: Final = ((27, 0, 3), (28, 0, 3), (29, 0, 3))
ADVISORIES: Final = (
    Advisory(
        "OSSA-2025-002",
        "a presigned S3 URL yields its owner's token, if clients can reach /v3/ec2tokens or /v3/s3tokens",
        ((26, 0, 1), (27, 0, 1), (28, 0, 1)),
    ),
    Advisory(
        "OSSA-2026-005",
        "restricted application credentials gain all of their owner's rights in an EC2 or S3 API",
        ((26, 1, 1), (27, 0, 1), (28, 0, 1), (29, 0, 1)),
    ),
    ENABLED_FLAG,
    Advisory("OSSA-2026-015", "any user can bypass policy checks, and a member can become admin", _RESCOPING_FIXED),
    Advisory("CVE-2026-80182", "delegated tokens can create credentials that outlive them", _DELEGATED_TOKENS_FIXED),
    Advisory("CVE-2026-80184", "delegated tokens can escape their project", _DELEGATED_TOKENS_FIXED),
    Advisory("CVE-2026-90460", "delegated tokens can change their owner's credentials", _DELEGATED_TOKENS_FIXED),
)
_ENABLED_ATTRIBUTE: Final = "spec.extraOptions[user_enabled_attribute]"
_STALE_GROUPS_FIXED: Final = ((28, 0, 1),)


def warnings(spec: Spec, keystone: str, tag: str) -> Iterator[str]:
    """Yield the warnings for a backend of the Keystone with this name and image tag."""
    extra = spec.extra_options or {}
    if spec.type == "LDAP":
        if why := enabled_flag_warning(extra, keystone, tag):
            yield f"{_ENABLED_ATTRIBUTE}: {why}"
    elif version_of_tag(tag) and (fixed := first_fixed(tag, _RESCOPING_FIXED)):
        yield (
            f"spec.keystoneRef: Keystone {keystone} has version {tag}, in which federated users keep access after they"
            f" are removed from the provider, by rescoping their tokens (CVE-2026-44394): upgrade to {fixed} or later"
        )

    maps_groups = any(
        item.group or item.groups or item.group_ids for rule in spec.mappings or () for item in rule.local
    )
    if maps_groups and (fixed := first_fixed(tag, _STALE_GROUPS_FIXED)):
        yield (
            f"spec.keystoneRef: Keystone {keystone} has version {tag}. Before {fixed}, users who leave a mapped group"
            " keep its roles, even in new logins, for [federation] default_authorization_ttl (12 hours unless set):"
            " upgrade, or lower that option"
        )


def errors(spec: Spec, keystone: str, tag: str) -> Iterator[FieldError]:
    """Refuse a flag that this exact release is known to misread. A tag that names only a series may have the fix."""
    if spec.ldap and version_of_tag(tag) and (why := enabled_flag_warning(spec.extra_options or {}, keystone, tag)):
        yield forbidden(_ENABLED_ATTRIBUTE, why)


def enabled_flag_warning(ldap: Mapping[str, str], keystone: str, tag: str) -> str:
    """Explain that Keystone reads the text FALSE as true with these `[ldap]` options, or return ""."""
    if converts_enabled_flag(ldap) or not (fixed := first_fixed(tag, ENABLED_FLAG.fixes)):
        return ""
    lets = "lets" if version_of_tag(tag) else "may let"
    attribute = escaped(ldap["user_enabled_attribute"])
    return (
        f"Keystone {keystone} has version {tag}, which {lets} users log in who are disabled in the directory"
        f" (OSSA-2026-007, CVE-2026-40683): upgrade to {fixed} or later,"
        f" or replace the option with the user filter (!({attribute}=FALSE))"
    )


def converts_enabled_flag(ldap: Mapping[str, str]) -> bool:
    """Whether every release turns the attribute's text into a Boolean with these `[ldap]` options."""
    masked = ldap.get("user_enabled_mask", "").strip().strip("+0")
    switches = (ldap.get(name, "").lower() for name in ("user_enabled_invert", "user_enabled_emulation"))
    has_default_name = ldap.get("user_enabled_attribute", "enabled") == "enabled"
    return has_default_name or bool(masked) or any(value in TRUE_WORDS for value in switches)


def first_fixed(tag: str, fixes: tuple[Version, ...]) -> str:
    """Return the fixed release to upgrade to, or "". A tag that names only a series counts as its first release."""
    from moorage.keystone.types.service import PROFILE  # slow to load, and most backends never get here

    major = major_of_tag(PROFILE, tag)
    if major is None:
        return ""
    fixed = next((fix for fix in fixes if fix[0] >= major), None)
    return ".".join(map(str, fixed)) if fixed and (version_of_tag(tag) or (major, 0, 0)) < fixed else ""
