"""Constants and helpers for the PocketIDUserGroup tests."""

from typing import Any

from tests.fakes.pocketid.model import Group, User

from moorage.core.outcome import Done

from .harness import Harness, ready_status

KIND = "UserGroup"
NAME = "admins"


def add_user(env: Harness, name: str) -> str:
    """Add a user to Pocket-ID and return the ID."""
    id = f"00000000-0000-4000-8000-{sum(map(ord, name)):012d}"
    settings = {
        "username": name,
        "email": f"{name}@example.org",
        "emailVerified": False,
        "firstName": name,
        "lastName": "",
        "displayName": name,
        "isAdmin": False,
        "locale": None,
        "disabled": False,
    }
    env.fake.store.users[id] = User(id, settings)
    return id


def only_group(env: Harness) -> Group:
    (group,) = env.fake.store.groups.values()
    return group


async def create_ready(env: Harness, **spec: Any) -> Group:
    """Create a group, and reconcile it until it is Ready."""
    await env.create(KIND, NAME, **spec)
    assert isinstance(await env.settle(NAME), Done)
    assert ready_status(await env.stored(KIND, NAME)) == "True/Reconciled"
    return only_group(env)
