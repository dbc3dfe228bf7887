"""Describe the access that outlasts offboarding, and the way back."""

import shlex
from collections.abc import Iterator
from typing import NamedTuple

from moorage.keystone.access.accounts import Account, Source

from .decide import deletions
from .model import Inventory


class Remainder(NamedTuple):
    """`id` is stable."""

    id: str
    what: str
    until: str


def remainders(before: Account, after: Account, has_delegation: bool) -> Iterator[Remainder]:
    """Yield the access that remains after offboarding, and when each kind ends.

    No API shows these lifetimes, so each is given with its option and default.
    """
    if after.source is Source.DIRECTORY and after.enabled:
        until = "you disable or delete the account in the directory. Then run this command again, with the user's ID"
        yield Remainder("directory-account", "the password login, and the roles of directory groups", until)
    elif after.source is Source.DIRECTORY:
        what = "memberships of directory groups, which a new entry of the same name could inherit"
        yield Remainder("directory-groups", what, "you remove the user from those groups")

    expiry = "they expire ([token] expiration, 1 hour by default)"
    if after.source is Source.DIRECTORY:
        yield Remainder("tokens", "tokens that were already issued", expiry)
    elif after.source is Source.MISSING:
        yield Remainder("tokens", "tokens that were already issued, if a new entry gets the same ID", expiry)
    elif after.source is Source.FEDERATED and not before.enabled:
        yield Remainder("tokens", "tokens from any sign-on while the account was only disabled", expiry)

    yield Remainder("service-caches", "tokens in services' caches", "token_cache_time passes (5 minutes by default)")
    yield Remainder(
        "keystone-cache",
        "the account in Keystone's cache, if its processes do not share one or the directory changed",
        "[identity] cache_time passes (10 minutes by default)",
    )

    if has_delegation:
        until = "they expire (service_token_lifetime, 15 minutes by default)"
        yield Remainder("delegated-tokens", "delegated tokens in the cache of Ceph's object gateway", until)
    if after.source is Source.FEDERATED:
        yield Remainder("provider", "the account and session at the identity provider", "you remove them there")
    if after.source is Source.MISSING:
        what = "any single sign-on, which creates a deleted federated user again"
        yield Remainder("provider", what, "you remove the person at the identity provider")

    yield Remainder("other-accounts", "any other account of the same person", "you offboard it too")
    yield Remainder("shared-secrets", "SSH keys on servers, webhook URLs and shared passwords", "you replace them")


def undo_commands(before: Inventory, os_cloud: str | None) -> list[str]:
    """Build the `openstack` commands that undo the offboarding.

    They undo only what this run changes, so a user who was already disabled stays disabled.
    """
    commands = [access.undo for access in deletions(before) if access.undo]

    account = before.account
    if account.can_log_in and account.source in (Source.LOCAL, Source.FEDERATED):
        enable = ["--enable"] if account.enabled else []
        commands.append(shlex.join(["user", "set", *enable, *_restore_rules(account), account.id]))

    program = shlex.join(["openstack", "--os-cloud", os_cloud]) if os_cloud else "openstack"
    return [f"{program} {command}" for command in commands]


def _restore_rules(account: Account) -> list[str]:
    if account.source is not Source.FEDERATED:
        return []
    if not account.mfa_rules:
        return ["--disable-multi-factor-auth"]
    return [f"--multi-factor-auth-rule={','.join(rule)}" for rule in account.mfa_rules]
