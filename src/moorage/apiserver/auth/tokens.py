"""Issue and verify ServiceAccount tokens, which are JWTs bound to an account, a lifetime and audiences."""

import uuid
from collections.abc import Callable
from dataclasses import dataclass
from datetime import datetime

from cryptography.hazmat.primitives.asymmetric import ec

from moorage.apiserver.request import User
from moorage.apiserver.storage.watch_cache import WatchCache
from moorage.core.meta import JsonObject

ISSUER = "https://kubernetes.default.svc"
_ALGORITHM = "ES256"


@dataclass(frozen=True, slots=True)
class Claim:
    """The contents of a token to issue."""

    namespace: str
    account: str
    uid: str
    audiences: tuple[str, ...]
    seconds: int
    bound: JsonObject | None = None


class Tokens:
    """Signs and checks tokens with the server's key. joserfc is imported on first use, to keep start-up fast."""

    def __init__(self, key: ec.EllipticCurvePrivateKey, watch_cache: WatchCache, clock: Callable[[], datetime]) -> None:
        self._key = key
        self._watch_cache = watch_cache
        self._clock = clock

    def issue(self, claim: Claim) -> tuple[str, int]:
        """Return a token and its expiry as Unix time."""
        from joserfc import jwk, jwt

        now = int(self._clock().timestamp())
        about: JsonObject = {
            "namespace": claim.namespace,
            "serviceaccount": {"name": claim.account, "uid": claim.uid},
        }
        if claim.bound:
            about[claim.bound["kind"].lower()] = {"name": claim.bound["name"], "uid": claim.bound["uid"]}
        body = {
            "aud": list(claim.audiences),
            "exp": now + claim.seconds,
            "iat": now,
            "iss": ISSUER,
            "jti": str(uuid.uuid4()),
            "kubernetes.io": about,
            "nbf": now,
            "sub": f"system:serviceaccount:{claim.namespace}:{claim.account}",
        }
        return jwt.encode({"alg": _ALGORITHM}, body, jwk.ECKey(self._key, self._key)), now + claim.seconds

    def user(self, token: str, audiences: tuple[str, ...] = (ISSUER,)) -> User | None:
        """Return the token's user if its signature, lifetime and audience are valid and its bound objects exist."""
        body = self._verified(token)
        if body is None or not set(body["aud"]) & set(audiences):
            return None
        now = self._clock().timestamp()
        about = body["kubernetes.io"]
        if not body["nbf"] - 60 <= now < body["exp"]:
            return None
        namespace = about["namespace"]
        account = about["serviceaccount"]
        if not self._alive("serviceaccounts", namespace, account):
            return None
        for kind, storage in (("pod", "pods"), ("secret", "secrets")):
            if kind in about and not self._alive(storage, namespace, about[kind]):
                return None
        groups = ("system:serviceaccounts", f"system:serviceaccounts:{namespace}", "system:authenticated")
        extra = {"authentication.kubernetes.io/credential-id": (f"JTI={body['jti']}",)}
        if "pod" in about:
            extra["authentication.kubernetes.io/pod-name"] = (about["pod"]["name"],)
            extra["authentication.kubernetes.io/pod-uid"] = (about["pod"]["uid"],)
        return User(body["sub"], groups, account["uid"], extra)

    def audiences(self, token: str) -> tuple[str, ...]:
        """The audiences of a token that was signed here; empty for any other."""
        body = self._verified(token)
        return tuple(body["aud"]) if body else ()

    def _alive(self, storage: str, namespace: str, named: JsonObject) -> bool:
        entry = self._watch_cache.get(storage, f"{namespace}/{named['name']}")
        return entry is not None and entry.parse()["metadata"]["uid"] == named["uid"]

    def _verified(self, token: str) -> JsonObject | None:
        from joserfc import errors, jwk, jwt

        try:
            claims = jwt.decode(token, jwk.ECKey(self._key, self._key), [_ALGORITHM]).claims
        except errors.JoseError, ValueError, TypeError:
            return None

        return claims if claims.get("iss") == ISSUER else None
