"""The names that Pocket-ID refuses for a custom claim. One such name makes it refuse the whole list."""

from typing import Final

ALWAYS_RESERVED: Final = frozenset({
    "given_name", "family_name", "name", "email", "email_verified", "preferred_username", "display_name", "groups",
    "sub", "iss", "aud", "exp", "iat", "auth_time", "nonce", "acr", "amr", "azp", "nbf", "jti", "type", "client_id",
})  # fmt: skip
DELETED_BY_UPGRADE: Final = frozenset({"picture", "at_hash", "c_hash", "rat", "sid", "scope", "scp"})
"""Version 3 reserves these too, and the upgrade deletes the claims that have them."""
RESERVED_CLAIMS: Final = ALWAYS_RESERVED | DELETED_BY_UPGRADE


def is_reserved(key: str, *, strictly: bool = True) -> bool:
    """Whether a server refuses the key. One with `Feature.STRICT_CLAIMS` reserves more names, and ignores case."""
    return key.casefold() in RESERVED_CLAIMS if strictly else key in ALWAYS_RESERVED
