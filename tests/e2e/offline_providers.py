"""Federated backends for tests that need no login, and checks of the sidecar from outside.

They use explicit endpoints or inline metadata, at a loopback address that the operator is not allowed to contact.
"""

import aiohttp
import yaml
from tests.e2e.cloud import BACKEND, KEYSTONE, Cloud, holds
from tests.e2e.example import QUICK
from tests.examples import EXAMPLES
from tests.keystone.service.federated import idp_metadata

from moorage.core.meta import JsonObject
from moorage.kube import resources

EXAMPLE = EXAMPLES / "keystone-oidc"
AUTH = "/OS-FEDERATION/identity_providers/{}/protocols/openid/auth"


def documents() -> list[JsonObject]:
    found = [doc for file in sorted(EXAMPLE.glob("*.yaml")) for doc in yaml.safe_load_all(file.read_text())]
    for doc in found:
        if doc["kind"] == "Keystone":
            doc["spec"] |= QUICK | {"deployment": doc["spec"]["deployment"]}  # rollouts need the default time to drain
    return found


def backend(name: str) -> JsonObject:
    """The example's backend with another name and issuer, and without bearer tokens."""
    manifest = next(doc for doc in documents() if doc["kind"] == "KeystoneIdentityBackend")
    text = yaml.safe_dump(manifest).replace("realms/acme", f"realms/{name}").replace("name: acme\n", f"name: {name}\n")
    found: JsonObject = yaml.safe_load(text)
    found["spec"]["oidc"].pop("oauth2Introspection", None)
    found["spec"]["oidc"].pop("caBundleSecretRef", None)
    found["spec"]["oidc"]["clientSecretRef"]["name"] = "acme-client"
    found["spec"]["groups"] = []
    return found


def saml(name: str = "corp") -> JsonObject:
    """A SAML backend with its provider's metadata inline."""
    manifest = backend(name)
    entity = f"https://127.0.0.11:8443/realms/{name}"
    metadata = idp_metadata(entity).replace("https://idp.acme.test", entity)
    manifest["spec"] |= {
        "type": "SAML",
        "saml": {"idpEntityID": entity, "idpMetadata": {"inline": metadata}},
    }
    del manifest["spec"]["oidc"]
    manifest["spec"]["mappings"] = [{"remote": [{"type": "HTTP_MELLON_NAME_ID"}], "local": [{"user": {"name": "{0}"}}]}]
    return manifest


async def get_status(api: Cloud, path: str, **headers: str) -> int:
    """GET a path under /v3 on a new connection, and return the status."""
    async with (
        aiohttp.ClientSession() as session,
        session.get((await api.url()) + path, headers=headers, allow_redirects=False) as response,
    ):
        return response.status


async def containers(api: Cloud) -> list[str]:
    live = await api.client.get(resources.DEPLOYMENTS, api.key("keystone"))
    return [item["name"] for item in live["spec"]["template"]["spec"]["containers"]]


async def wait_until_projected(api: Cloud, name: str) -> None:
    await api.until(BACKEND, name, holds("Ready"))
    await api.until(KEYSTONE, "keystone", holds("IdentityBackendsReady", "True", "AllBackendsProjected"))


async def get_redirect(url: str) -> tuple[int, str]:
    """Status and Location of a browser's GET."""
    async with (
        aiohttp.ClientSession() as session,
        session.get(url, headers={"Accept": "text/html"}, allow_redirects=False) as response,
    ):
        return response.status, response.headers.get("Location", "")
