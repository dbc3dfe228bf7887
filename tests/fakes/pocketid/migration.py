"""Migrate a 2.x server's data, as the upgrade tool does at the first start of version 3."""

from __future__ import annotations

from typing import TYPE_CHECKING

from .access import scopes_of
from .model import STATIC_OWNER, Store

if TYPE_CHECKING:
    from .fake import Fake

DELETED_CLAIMS = frozenset({"picture", "at_hash", "c_hash", "rat", "sid", "scope", "scp"})


class CannotStart(Exception):
    """The real server would exit at every start."""


def migrate(fake: Fake) -> None:
    store = fake.store
    if STATIC_OWNER in store.users:
        store.delete_user(STATIC_OWNER)

    for owner in (*store.users.values(), *store.groups.values()):
        owner.claims = [(key, value) for key, value in owner.claims if key not in DELETED_CLAIMS]

    for key in store.keys.values():
        key.scopes = sorted(scopes_of(store.users[key.owner], "key"))

    for user in store.users.values():
        if user.settings["locale"] == "no":
            user.settings["locale"] = "nb"

    _separate_emails(store)


def _separate_emails(store: Store) -> None:
    """Of addresses that differ only in case, the verified account or else the oldest keeps its address."""
    taken: set[str] = set()
    for user in sorted(store.users.values(), key=lambda user: not user.settings["emailVerified"]):
        email = (user.settings["email"] or "").lower()
        if email and email in taken:
            user.settings |= {"email": None, "emailVerified": False}
        taken.add(email)


def check_start(fake: Fake) -> None:
    """Version 3 exits, after migrating, if a custom API has the resource of its own."""
    resource = fake.built_in_api.resource
    if any(api.resource == resource for api in fake.store.apis.values()):
        raise CannotStart(f"a custom API uses the resource {resource}, which is reserved for Pocket ID's own API")
