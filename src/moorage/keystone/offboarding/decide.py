"""Decide how each kind of access is revoked. It is only suspended if nobody else can get the account's ID."""

from enum import StrEnum
from typing import Final

from moorage.core.meta import JsonObject
from moorage.keystone.access.accounts import Account, Source

from .model import Access, Inventory, Kind

PASSWORD_RULES: Final = (("password",),)
_OUTLIVE_DISABLING: Final = (Kind.OAUTH1, Kind.TRUST_EC2_CREDENTIAL)
"""Keystone authenticates these without checking that the user is enabled."""


class Action(StrEnum):
    SUSPEND = "suspend"
    """It is kept, and does not work while the account is disabled."""
    DELETE = "delete"
    MANUAL = "manual"
    """Only the directory can revoke it."""


def action_for(account: Account, access: Access) -> Action:
    if access.kind in _OUTLIVE_DISABLING:
        return Action.DELETE

    # Keystone cannot write to a directory.
    if account.source is Source.DIRECTORY and access.kind is Kind.GROUP_ROLE:
        return Action.MANUAL if account.enabled else Action.SUSPEND

    # A new directory entry with the same ID would inherit whatever is left. Most disabled entries are deleted later.
    if account.source in (Source.DIRECTORY, Source.MISSING):
        return Action.DELETE

    return Action.SUSPEND


def deletions(inventory: Inventory) -> list[Access]:
    return [access for access in inventory.access if action_for(inventory.account, access) is Action.DELETE]


def has_changes(inventory: Inventory) -> bool:
    return inventory.account.can_log_in or bool(deletions(inventory))


def disabling_patch(account: Account) -> JsonObject:
    """Build the patch that stops a user from logging in.

    Keystone issues tokens to a disabled federated user, and older releases accept them.

    A multi-factor rule that requires a password stops that, because a disabled user's password is always refused.
    """
    patch: JsonObject = {"enabled": False}
    if account.source is Source.FEDERATED and not account.requires_password:
        patch["options"] = {"multi_factor_auth_enabled": True, "multi_factor_auth_rules": PASSWORD_RULES}
    return patch
