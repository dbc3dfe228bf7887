"""Constants and helpers for the PocketIDUser tests."""

from typing import Any

from tests.fakes.pocketid.model import STATIC_OWNER, User

from moorage.core.outcome import Done

from .harness import Harness, ready_status

KIND = "User"
NAME = "ada"
PLAIN = {"isAdmin": False, "locale": None, "disabled": False, "emailVerified": True, "lastName": "", "displayName": "D"}


def only_user(env: Harness) -> User:
    """Return the only user in Pocket-ID, apart from the static API key's."""
    (user,) = (user for user in env.fake.store.users.values() if user.id != STATIC_OWNER)
    return user


def add_user(env: Harness, username: str, email: str, **settings: Any) -> User:
    """Add an existing user to Pocket-ID."""
    user = User(f"0000000{len(env.fake.store.users)}-0000-4000-8000-000000000000", {
        **PLAIN, "username": username, "email": email, "firstName": "Theirs", **settings,
    })  # fmt: skip
    env.fake.store.users[user.id] = user
    return user


async def create_ready(env: Harness, **spec: Any) -> User:
    """Create a user, and reconcile it until it is Ready."""
    await env.create(KIND, NAME, **spec)
    outcome = await env.settle(NAME)
    assert isinstance(outcome, Done), outcome
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    return only_user(env)
