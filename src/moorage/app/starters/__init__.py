"""Fill in the starter manifests of `moorage init`."""

import json
import secrets
from importlib.resources import files
from pathlib import Path
from string import Template
from typing import Final, NamedTuple

from moorage.app.connection.cluster import kind_named
from moorage.core import names
from moorage.core.errors import InputError
from moorage.core.meta import text_at
from moorage.keystone.importing.result import resource_name

from .blocks import JOINED_VALUES
from .parents import Destination, Parent, find_parent, project_fields, project_root
from .public_access import NO_ACCESS, PublicAccess
from .scalars import scalar


class Starter(NamedTuple):
    """The default name and namespace, and the kinds that the resource can attach to."""

    name: str
    namespace: str = "openstack"
    parent_kinds: tuple[str, ...] = ()


_KEYSTONES: Final = ("Keystone", "ExternalKeystone")
STARTERS: Final = {
    "keystone": Starter("keystone"),
    "externalkeystone": Starter("cloud"),
    "ldap": Starter("corp", parent_kinds=_KEYSTONES),
    "active-directory": Starter("corp", parent_kinds=_KEYSTONES),
    "freeipa": Starter("corp", parent_kinds=_KEYSTONES),
    "sample-directory": Starter("planetexpress", parent_kinds=("Keystone",)),
    "oidc": Starter("sso", parent_kinds=_KEYSTONES),
    "saml": Starter("saml", parent_kinds=_KEYSTONES),
    "project": Starter("my-team", parent_kinds=_KEYSTONES),
    "cinder": Starter("cinder"),
    "nfs": Starter("nfs", parent_kinds=("Cinder",)),
    "rbd": Starter("rbd", parent_kinds=("Cinder",)),
    "cinderbackupbackend": Starter("backups", parent_kinds=("Cinder",)),
    "delegatableservice": Starter("heat"),
    "pocketidinstance": Starter("main", "pocket-id"),
    "pocketidoidcclient": Starter("my-app", "pocket-id"),
    "pocketiduser": Starter("alice", "pocket-id"),
    "pocketidusergroup": Starter("staff", "pocket-id"),
    "pocketidapi": Starter("orders", "pocket-id"),
}
_PRODUCTS: Final = ("active-directory", "freeipa")
DIRECTORIES: Final = ("ldap", *_PRODUCTS)
"""The starters that can inspect a server."""
_NO_PARENT: Final = Parent("", "")
_SAML_KEY_PAIR: Final = """
    sp:
      # Create this Secret, with Keystone's own key pair in tls.crt and tls.key.
      certificateSecretRef:
        name: {name}-sp"""
_DEFAULT_TYPES: Final = {"keystoneidentitybackend": "ldap", "keystoneproject": "project", "cinderbackend": "nfs"}


def starter_file(
    kind: str,
    name: str | None,
    namespace: str | None,
    folder: Path | None = None,
    access: PublicAccess = NO_ACCESS,
    deployed_by: str = "",
) -> tuple[str, str]:
    """Return a file name and the manifests, or raise InputError. A backend attaches to its service in `folder`."""
    destination = destination_of(kind, name, namespace, folder)
    if destination.starter in _PRODUCTS:
        from .directory.manifest import example_manifests  # loads the Keystone controllers

        return destination.file_name, example_manifests(destination)

    is_project = destination.starter == "project"
    root = project_root(folder, _KEYSTONES) if is_project and folder else folder
    text = Template(files(__name__).joinpath(f"{destination.starter}.yaml.in").read_text()).substitute(
        _parent_fields(destination.parent, destination.name) if destination.parent.kind else {},
        **(project_fields(root, destination, name or destination.name) if is_project else {}),
        name=scalar(destination.name),
        prefix=destination.name,
        namespace=scalar(destination.namespace),
        raw_namespace=destination.namespace,
        deployed_by=f"deployedBy: {deployed_by}" if deployed_by else "# deployedBy: kolla-ansible",
        joined_values="".join(f"\n    {line}" for line in JOINED_VALUES if destination.parent.deployed_by),
        federation=access.settings(),
        password=json.dumps(secrets.token_hex(16)),
    )
    if deployed_by:  # the commands log in with clouds.yaml, and a placeholder would stop the export
        text = "---\n".join(part for part in text.split("---\n") if "\nkind: Secret\n" not in part)
    return destination.file_name, text


def destination_of(kind: str, name: str | None, namespace: str | None, folder: Path | None) -> Destination:
    """Apply the starter's defaults, or raise InputError."""
    chosen = _starter_named(kind)
    name = STARTERS[chosen].name if name is None else name
    if chosen == "project":  # a team's name may have any characters, such as those of its group
        name = resource_name(name)
        folder = folder and project_root(folder, _KEYSTONES)

    kinds = STARTERS[chosen].parent_kinds
    parent = find_parent(folder, kinds, namespace) if kinds else _NO_PARENT
    if namespace is None:
        namespace = parent.namespace or STARTERS[chosen].namespace

    for option, value in (("--name", name), ("--namespace", namespace)):
        if problems := names.dns1123_label(value):
            raise InputError(f"{option} {value!r}", problems[0])
    return Destination(chosen, name, namespace, parent)


def _parent_fields(parent: Parent, name: str) -> dict[str, str]:
    """Return the template fields that depend on whether the parent is a Keystone or an ExternalKeystone.

    An existing cloud's Apache passes claims as variables, whereas Moorage's proxy passes them as headers.
    """
    if not parent.is_external:
        return {
            "parent": f"name: {scalar(parent.name)}",
            "keystone": parent.name,
            "admin_user": json.dumps(text_at(parent.manifest, "spec", "bootstrap", "adminUser") or "admin"),
            "federation_hint": (
                "The Keystone needs spec.bootstrap.publicEndpoint and spec.federation: see `moorage init keystone`."
            ),
            "oidc_subject": "HTTP_OIDC_SUB",
            "oidc_user": "HTTP_OIDC_PREFERRED_USERNAME",
            "oidc_issuer": "HTTP_OIDC_ISS",
            "saml_subject": "HTTP_MELLON_SUBJECT",
            "saml_user": "HTTP_MELLON_USERNAME",
            "saml_issuer": "HTTP_MELLON_IDP",
            "saml_key_pair": "",
        }
    return {
        "parent": f"kind: ExternalKeystone\n    name: {scalar(parent.name)}",
        "federation_hint": "The cloud's Apache needs the files that `moorage export` writes.",
        "oidc_subject": "OIDC-sub",
        "oidc_user": "OIDC-preferred_username",
        "oidc_issuer": "OIDC-iss",
        "saml_subject": "MELLON_subject",
        "saml_user": "MELLON_username",
        "saml_issuer": "MELLON_IDP",
        "saml_key_pair": _SAML_KEY_PAIR.format(name=name),
    }


def _starter_named(kind: str) -> str:
    if kind.lower() in STARTERS:
        return kind.lower()
    if kind.lower() == "openldap":
        return "ldap"
    try:
        found = kind_named(kind).kind.lower()
    except InputError as error:
        types = "ldap, active-directory, freeipa, oidc, saml, nfs, rbd, sample-directory"
        raise InputError(kind, "has no starter", f"{error.fix}, {types}") from None
    return _DEFAULT_TYPES.get(found, found)
