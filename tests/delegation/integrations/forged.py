"""Tokens that are signed with the issuer's key, but have any claims."""

import copy
import functools
import json
import time

import jwt
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from joserfc import jws
from joserfc.jwk import ECKey

BASE = "https://delegation.example.test"
KEYS = {
    name: ECKey.import_key(
        ec.derive_private_key(number, ec.SECP256R1()).private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()),
        {"kid": name},
    )
    for number, name in enumerate(("a", "b", "next"), start=2)
}
"""Not random, because the joserfc of older hosts drops a coordinate's leading zero, which PyJWT refuses."""
ON_BEHALF_OF = {"auth_method": "on_behalf_of", "actor_client_id": "heat", "root_jti": "root", "auth_time": 1}
WORKLOAD = {"client_id": None, "act": {"sub_type": "workload", "sub": "project/csi"}}


def forge(changes=(), domain="a", key=None, **header):
    """A valid grant token with `changes` applied by dotted path; None removes a claim."""
    now = int(time.time())
    claims = {
        "iss": f"{BASE}/v4/oauth2/{domain}",
        "aud": f"openstack-apis:{domain}",
        "sub": "user",
        "jti": "token-id",
        "iat": now,
        "nbf": now,
        "exp": now + 900,
        "token_use": "access",
        "amr": ["service_grant"],
        "client_id": "heat",
        "grant_version": 1,
        "act": {"client_id": "heat", "sub_type": "spiffe", "sub": "spiffe://cloud/heat"},
        "delegation_context": {"auth_method": "service_grant", "grant_id": "g", "delegated_project_id": "project"},
        "openstack_context": {
            "scope_type": "project",
            "user_id": "user",
            "user_name": "Zoë",
            "user_domain_id": domain,
            "user_domain_name": "Users",
            "project_id": "project",
            "project_name": "demo",
            "project_domain_id": "default",
            "project_domain_name": "Default",
            "roles": ["member"],
            "scope_roles": [{"id": "member", "name": "member"}],
        },
    }
    for path, value in dict(changes).items():
        *parents, name = path.split(".")
        parent = functools.reduce(dict.get, parents, claims)
        parent[name] = copy.deepcopy(value)
        if value is None:
            del parent[name]
    key = key or KEYS[domain]
    return jws.serialize_compact({"alg": "ES256", "typ": "at+jwt", "kid": key.kid, **header}, json.dumps(claims), key)


def roles(*names):
    return {"openstack_context.roles": names, "openstack_context.scope_roles": [{"id": "r", "name": n} for n in names]}


def claims_of(changes=()):
    return jwt.decode(forge(changes), options={"verify_signature": False})
