"""Builders for a client's optional features: API access, public keys and logos."""

from typing import Any

from moorage.kube.resources import CONFIG_MAPS

from .harness import NAMESPACE, Harness

AUDIENCE = "https://api.example.org"
JWK = {"kty": "EC", "crv": "P-256", "x": "AAAA", "y": "BBBB", "kid": "one", "alg": "ES256", "use": "sig"}


def access(name: str, **more: Any) -> dict[str, Any]:
    """One entry of apiAccess."""
    return {"apiRef": {"name": name}, **more}


def grants(env: Harness) -> dict[str, tuple[bool, bool, set[str], set[str]]]:
    """Return the client's grants by API ID."""
    found = env.fake.store.grants
    return {
        api: (item.user, item.client, set(item.user_permissions), set(item.client_permissions))
        for (api, _), item in found.items()
        if item.user or item.client
    }


def identity(*keys: dict[str, Any]) -> list[dict[str, Any]]:
    """One federated identity with these keys."""
    return [{"issuer": "https://ci.example.org", "publicKeys": list(keys)}]


async def config_map(env: Harness, text: str) -> dict[str, Any]:
    """Create a ConfigMap with keys, and return a reference to it."""
    body = {
        "apiVersion": "v1",
        "kind": "ConfigMap",
        "metadata": {"name": "keys", "namespace": NAMESPACE},
        "data": {"jwks": text},
    }
    await env.client.create(CONFIG_MAPS, body)
    return {"valueFrom": {"configMapKeyRef": {"name": "keys", "key": "jwks"}}}


def icon(name: str) -> str:
    return f"https://icons.example.org/{name}.png"
