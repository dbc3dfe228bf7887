"""Read the credentials Secret. It also holds the URLs, so editing a resource cannot redirect the password."""

import base64
import ssl
from dataclasses import dataclass
from functools import lru_cache

from moorage.core.meta import JsonObject, Key
from moorage.core.secret import SecretText
from moorage.core.urls import url_fault
from moorage.http.tls import client_context
from moorage.openstack.identity.tokens import Login

from .errors import ReconcileError


@dataclass(frozen=True, slots=True)
class Credentials:
    endpoint: str
    login: Login
    tls: ssl.SSLContext | None


def read_credentials(key: Key, secret: JsonObject | None) -> Credentials:
    if secret is None:
        raise ReconcileError(
            "SecretNotFound", f"spec.credentialsSecretRef: Secret {key} does not exist; create it", retry=False
        )
    data = secret.get("data") or {}
    try:
        login = Login(
            _url(data, "authURL").removesuffix("/v3") + "/v3",
            _text(data, "username"),
            SecretText(_text(data, "password")),
            user_domain=_text(data, "userDomainName") if "userDomainName" in data else "Default",
            project=None,
        )
        tls = _trust(_text(data, "ca.crt")) if "ca.crt" in data else None
        return Credentials(_url(data, "endpoint").removesuffix("/v4"), login, tls)
    except ValueError as error:
        raise ReconcileError("SecretInvalid", f"Secret {key}: {error}", retry=False) from None


def _text(data: JsonObject, name: str) -> str:
    try:
        text = base64.b64decode(data.get(name) or "").decode().rstrip("\r\n")
    except ValueError:
        raise ValueError(f"key {name} must be UTF-8 text") from None
    if not text:
        raise ValueError(f"key {name} is missing or empty; set it")
    return text


def _url(data: JsonObject, name: str) -> str:
    url = _text(data, name)
    if fault := url_fault(url):
        raise ValueError(f"key {name} {fault}")
    return url.rstrip("/")


@lru_cache(maxsize=256)
def _trust(pem: str) -> ssl.SSLContext:
    """Build a TLS context that trusts the certificates in `pem`.

    It is cached because connections are pooled per context. Non-ASCII comments, which `ssl` refuses, are replaced.
    """
    try:
        return client_context(cadata=pem.encode("ascii", "replace").decode())
    except ssl.SSLError:
        raise ValueError("key ca.crt must contain PEM certificates") from None
