"""Fill in the starter manifests of `moorage init`."""

from __future__ import annotations

import json
import secrets
from importlib.resources import files
from string import Template
from typing import Final, NamedTuple

import yaml

from moorage.app.cluster import kind_named
from moorage.core import names
from moorage.core.errors import InputError


class Starter(NamedTuple):
    """The default name and namespace."""

    name: str
    namespace: str = "openstack"


STARTERS: Final = {
    "keystone": Starter("keystone"),
    "externalkeystone": Starter("cloud"),
    "ldap": Starter("corp"),
    "sample-directory": Starter("planetexpress"),
    "oidc": Starter("sso"),
    "saml": Starter("saml"),
    "cinder": Starter("cinder"),
    "nfs": Starter("nfs"),
    "rbd": Starter("rbd"),
    "cinderbackupbackend": Starter("backups"),
    "delegatableservice": Starter("heat"),
    "pocketidinstance": Starter("main", "pocket-id"),
    "pocketidoidcclient": Starter("my-app", "pocket-id"),
    "pocketiduser": Starter("alice", "pocket-id"),
    "pocketidusergroup": Starter("staff", "pocket-id"),
    "pocketidapi": Starter("orders", "pocket-id"),
}
_DEFAULT_TYPES: Final = {"keystoneidentitybackend": "ldap", "cinderbackend": "nfs"}


def starter_file(kind: str, name: str | None, namespace: str | None) -> tuple[str, str]:
    """Return a file name and the manifests, or raise InputError."""
    chosen = _starter_named(kind)
    name = STARTERS[chosen].name if name is None else name
    namespace = STARTERS[chosen].namespace if namespace is None else namespace
    for option, value in (("--name", name), ("--namespace", namespace)):
        if problems := names.dns1123_label(value):
            raise InputError(f"{option} {value!r}", problems[0])
    text = Template(files(__name__).joinpath(f"{chosen}.yaml.in").read_text()).substitute(
        name=_scalar(name),
        prefix=name,
        namespace=_scalar(namespace),
        raw_namespace=namespace,
        password=json.dumps(secrets.token_hex(16)),
    )
    return f"{chosen}.yaml" if name == chosen else f"{chosen}-{name}.yaml", text


def _starter_named(kind: str) -> str:
    if kind.lower() in STARTERS:
        return kind.lower()
    try:
        found = kind_named(kind).kind.lower()
    except InputError as error:
        raise InputError(kind, "has no starter", f"{error.fix}, ldap, oidc, saml, nfs, rbd, sample-directory") from None
    return _DEFAULT_TYPES.get(found, found)


def _scalar(word: str) -> str:
    """Quote a name such as `no` or `1e3`, which YAML would not read as text."""
    plain = word[0].isalpha() and len(word) > 1 and yaml.safe_load(word) == word
    return word if plain else json.dumps(word)
