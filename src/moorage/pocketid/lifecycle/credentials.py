"""Read the credential with which the operator authenticates: an API key, or a client's ID and secret."""

from collections.abc import Callable
from dataclasses import dataclass

from moorage.core.meta import JsonObject, Key, status_of
from moorage.core.secret import SecretText
from moorage.core.secret_data import secret_bytes
from moorage.pocketid.rest.requests import ClientCredentials
from moorage.pocketid.types.instance import KEY_SUFFIX, KEY_TOKEN

type SecretReader = Callable[[Key], JsonObject | None]


@dataclass(frozen=True, slots=True)
class ClientUnavailable:
    why: str


def key_source(instance: JsonObject) -> tuple[Key, str]:
    """Return the Secret and data key that hold the API key or the client secret."""
    external = instance["spec"].get("external")
    if external is not None:
        return _source(instance, external.get("apiKeySecretRef") or external["clientCredentials"]["clientSecretRef"])

    name = status_of(instance).get("staticApiKeySecretName") or f"{instance['metadata']['name']}{KEY_SUFFIX}"
    return _source(instance, {"name": name, "key": KEY_TOKEN})


def credential_secrets(instance: JsonObject) -> set[Key]:
    """Return every Secret that `credential_of` reads."""
    id_ref = _client_of(instance).get("clientID", {}).get("valueFrom")
    sources = (key_source(instance), *([_source(instance, id_ref)] if id_ref else []))
    return {secret for secret, _ in sources}


def credential_of(instance: JsonObject, secrets: SecretReader) -> SecretText | ClientCredentials | ClientUnavailable:
    client = _client_of(instance)
    secret = _read(secrets, key_source(instance), "client secret" if client else "API key")
    if isinstance(secret, ClientUnavailable):
        return secret
    if not client:
        return SecretText(secret)

    declared = client["clientID"]
    id = declared.get("value") or _read(secrets, _source(instance, declared["valueFrom"]), "client ID")
    return id if isinstance(id, ClientUnavailable) else ClientCredentials(id, SecretText(secret))


def _client_of(instance: JsonObject) -> JsonObject:
    return (instance["spec"].get("external") or {}).get("clientCredentials") or {}


def _source(instance: JsonObject, ref: JsonObject) -> tuple[Key, str]:
    return Key(instance["metadata"]["namespace"], ref["name"]), ref["key"]


def _read(secrets: SecretReader, source: tuple[Key, str], what: str) -> str | ClientUnavailable:
    key, name = source
    secret = secrets(key)
    if secret is None:
        return ClientUnavailable(f"Secret {key} with the {what} does not exist")

    text = data_text(secret, name)
    return text or ClientUnavailable(f"the {what} under key {name} of Secret {key} is missing, empty or not UTF-8 text")


def data_text(secret: JsonObject, name: str, *, whole: bool = False) -> str:
    """Decode a Secret value without trailing newlines. A missing or undecodable value is empty.

    With `whole`, keep newlines and replace invalid UTF-8.
    """
    try:
        raw = secret_bytes(secret, name)
        return raw.decode(errors="replace") if whole else raw.decode().rstrip("\r\n")
    except UnicodeDecodeError:
        return ""
