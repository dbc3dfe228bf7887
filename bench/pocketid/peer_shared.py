"""The code that both kopf operators for OIDC clients share. Importing it registers their common handlers."""

import base64
import os
import ssl
import tempfile
from pathlib import Path
from typing import Any

import aiohttp
import kopf
import yaml

from bench.harness.kopf_peers import conditions, configure, now

GROUP, VERSION, PLURAL = "pocketid.internal", "v1alpha1", "pocketidoidcclients"
shared: dict[str, Any] = {}


@kopf.on.startup()
async def start(settings: kopf.OperatorSettings, **_: Any) -> None:
    """Configure kopf and open the sessions."""
    configure(settings)

    headers = {"X-API-Key": os.environ["BENCH_API_KEY"]}
    shared["pocketid"] = aiohttp.ClientSession(os.environ["BENCH_POCKETID"].rstrip("/") + "/", headers=headers)
    shared["kubernetes"] = _kubernetes(Path(os.environ["KUBECONFIG"]))
    Path(os.environ["BENCH_READY"]).write_text("{}")  # noqa: ASYNC240  once, before any work


def _kubernetes(path: Path) -> aiohttp.ClientSession:
    """Open a session for writing Secrets, because kopf does not expose its own."""
    config: dict[str, Any] = yaml.safe_load(path.read_text())
    cluster, user = config["clusters"][0]["cluster"], config["users"][0]["user"]
    url = cluster["server"].rstrip("/") + "/"
    if "token" in user:  # the benchmark's own kube-apiserver, whose certificate is self-signed
        headers = {"Authorization": f"Bearer {user['token']}"}
        return aiohttp.ClientSession(url, headers=headers, connector=aiohttp.TCPConnector(ssl=False))
    authority = base64.b64decode(cluster["certificate-authority-data"]).decode()
    context = ssl.create_default_context(cadata=authority)
    with tempfile.NamedTemporaryFile() as pair:
        pair.write(base64.b64decode(user["client-certificate-data"]) + base64.b64decode(user["client-key-data"]))
        pair.flush()
        context.load_cert_chain(pair.name)
    return aiohttp.ClientSession(url, connector=aiohttp.TCPConnector(ssl=context))


@kopf.on.cleanup()
async def stop(**_: Any) -> None:
    """Close the sessions."""
    for name in ("pocketid", "kubernetes"):
        await shared[name].close()


def desired_client(meta: Any, spec: Any) -> dict[str, Any]:
    return {
        "name": meta["name"],
        "callbackURLs": list(spec["callbackUrls"]),
        "logoutCallbackURLs": [],
        "isPublic": False,
        "pkceEnabled": False,
        "requiresReauthentication": False,
        "credentials": {"federatedIdentities": []},
        "isGroupRestricted": False,
    }


@kopf.on.update(GROUP, VERSION, PLURAL)
async def update(spec: Any, meta: Any, body: Any, patch: kopf.Patch, **_: Any) -> None:
    """Update the client, its Secret and the status."""
    client = await request("PUT", f"api/oidc/clients/{body['status']['clientID']}", desired_client(meta, spec))
    data = {"callback_urls": base64.b64encode(str(list(spec["callbackUrls"])).encode()).decode()}
    path = f"api/v1/namespaces/{meta['namespace']}/secrets/{meta['name']}-oidc-credentials"
    headers = {"Content-Type": "application/merge-patch+json"}
    async with shared["kubernetes"].patch(path, json={"data": data}, headers=headers) as response:
        response.raise_for_status()
        await response.json()
    _report(meta, patch, client)
    kopf.event(body, type="Normal", reason="ClientUpdated", message=f"updated client {client['name']!r}")


async def create_client(spec: Any, meta: Any, body: Any) -> dict[str, Any]:
    client = await request("POST", "api/oidc/clients", desired_client(meta, spec))
    message = f"created client {client['name']!r} (id {client['id']})"
    kopf.event(body, type="Normal", reason="ClientCreated", message=message)
    return client


async def issue_secret(spec: Any, meta: Any, body: Any, patch: kopf.Patch, client_id: str) -> None:
    """Create a client secret, store it in a Secret, read the client back and update the status."""
    secret = await request("POST", f"api/oidc/clients/{client_id}/secrets", {})
    await _store_secret(meta, spec, client_id, secret)

    _report(meta, patch, await request("GET", f"api/oidc/clients/{client_id}"))
    kopf.event(body, type="Normal", reason="SecretCreated", message="stored a new client secret (initial)")


def _instance(meta: Any) -> dict[str, str]:
    return {"namespace": meta["namespace"], "name": "pocketid", "url": os.environ["BENCH_POCKETID"]}


async def request(method: str, path: str, body: Any = None) -> Any:
    async with shared["pocketid"].request(method, path, json=body) as response:
        response.raise_for_status()
        return await response.json()


async def _store_secret(meta: Any, spec: Any, id: str, secret: Any) -> None:
    url = os.environ["BENCH_POCKETID"]
    data = {
        "client_id": id,
        "client_secret": secret["secret"],
        "issuer_url": url,
        "callback_urls": str(list(spec["callbackUrls"])),
        "authorization_url": f"{url}/authorize",
        "token_url": f"{url}/api/oidc/token",
        "userinfo_url": f"{url}/api/oidc/userinfo",
        "jwks_url": f"{url}/.well-known/jwks.json",
    }
    owner = {
        "apiVersion": f"{GROUP}/{VERSION}",
        "kind": "PocketIDOIDCClient",
        "name": meta["name"],
        "uid": meta["uid"],
        "controller": True,
        "blockOwnerDeletion": True,
    }
    manifest = {
        "metadata": {
            "name": f"{meta['name']}-oidc-credentials",
            "ownerReferences": [owner],
            "labels": {"managed-by": "bench-peer"},
        },
        "data": {name: base64.b64encode(text.encode()).decode() for name, text in data.items()},
    }
    path = f"api/v1/namespaces/{meta['namespace']}/secrets"
    async with shared["kubernetes"].post(path, json=manifest) as response:
        response.raise_for_status()
        await response.json()


def _report(meta: Any, patch: kopf.Patch, client: Any) -> None:
    created = now()
    patch.status["observedGeneration"] = meta["generation"]
    patch.status["clientID"], patch.status["name"], patch.status["clientType"] = (
        client["id"],
        client["name"],
        "standard",
    )
    patch.status["callbackUrls"] = list(client["callbackURLs"])
    patch.status["credentials"] = {
        "secretName": f"{meta['name']}-oidc-credentials",
        "clientSecretKey": "client_secret",
        "labels": ["managed-by"],
    }
    patch.status["secrets"] = [{"created": created, "active": True, "current": True}]
    patch.status["lastRotatedAt"], patch.status["instance"] = created, _instance(meta)
    patch.status["conditions"] = conditions(meta, ("Ready", True, "Reconciled", "Pocket-ID has the client as declared"))


@kopf.on.delete(GROUP, VERSION, PLURAL)
async def delete(**_: Any) -> None:
    """Exists so that kopf adds its finalizer. The benchmark deletes nothing."""
