"""Helpers for the tests of scheduled rotation."""

from typing import Any

from moorage.core.meta import Key
from moorage.pocketid.types.instance import KIND as INSTANCE

from .harness import INSTANCE_KEY, NAMESPACE, Harness

HOURLY = {"enabled": True, "interval": "1h"}


def secrets_issued(env: Harness) -> int:
    """Count the secrets that the only client has ever had."""
    return len(env.fake.issued_secrets[env.server_client().id])


async def instance_time(env: Harness) -> str | None:
    """Return the time of the instance's last scheduled rotation."""
    found = await env.client.get(INSTANCE.resource, INSTANCE_KEY)
    return (found.get("status") or {}).get("lastRotatedClientSecret")


async def create_spaced_clients(env: Harness, *names: str, rotation: dict[str, Any] = HOURLY) -> tuple[str, ...]:
    """Create clients at noon, on an instance that spaces rotations 30 minutes apart."""
    await env.client.patch(INSTANCE.resource, INSTANCE_KEY, {"spec": {"OIDCClientRotation": {"minSpacing": "30m"}}})
    env.set_time("2027-01-01T12:00:00")
    for name in names:
        await env.create(name, clientSecretRotation=rotation)
        await env.settle(Key(NAMESPACE, name))
    return names
