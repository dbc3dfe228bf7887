"""Warn where a deployment tool would undo what Moorage writes or removes."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import PurePath

from moorage.app.export.current.deployment import Deployment, Kolla
from moorage.app.export.current.values import Value
from moorage.app.export.removed_domains import NO_USERS, kolla_clean_up
from moorage.keystone.backend.sign_on.sidecar import provider_name
from moorage.keystone.types.backend import KIND as BACKEND
from moorage.keystone.types.backend import KeystoneIdentityBackend
from moorage.keystone.types.external import KIND as EXTERNAL

from .resources import Resources


def warnings(resources: Resources, current: Deployment) -> Iterator[str]:
    if current.kolla:
        yield from _overridden(current.kolla)

    is_delegated = EXTERNAL.parse(resources.keystone).spec.deployed_by is not None
    for backend in map(BACKEND.parse, resources.backends):
        found = list(_openstack_ansible(backend, current))
        if backend.spec.ldap:
            found += _directory(backend, current, uses_files=resources.uses_files)
        elif current.kolla and not (is_delegated and backend.spec.oidc):
            found += _kolla(backend, current.kolla)

        yield from (f"{backend.key}: {warning}" for warning in found)


def _two_writers(place: str, what: str, run: str, fix: str = "Remove that entry") -> str:
    return f"{place} also declares {what}, so {run} undoes Moorage's changes and can restore removed access. {fix}"


def _kolla(backend: KeystoneIdentityBackend, kolla: Kolla) -> Iterator[str]:
    fix = "Remove that entry"
    if backend.spec.oidc:
        fix = "Set the ExternalKeystone's spec.deployedBy to kolla-ansible, and export with --layout kolla-native"

    for provider in kolla.providers:
        if provider.in_effect and provider.name == provider_name(backend):
            yield _two_writers(provider.entry.place, "this provider", "`kolla-ansible reconfigure`", fix)


def _overridden(kolla: Kolla) -> Iterator[str]:
    """Name each variable that both the operator and an export set."""
    for *earlier, last in kolla.definitions.values():
        for value in earlier:
            if _is_exported(last) and value.data not in ([], last.data):
                yield f"{value.place} is overridden by {last.file}, and applies again if that file is lost. Remove it"
            elif _is_exported(value) and value.data != last.data:
                yield f"{last.place} overrides {value.file}, so that export has no effect. Remove it"


def _is_exported(value: Value) -> bool:
    return PurePath(value.file).match("globals.d/*moorage-*.yml")


def _openstack_ansible(backend: KeystoneIdentityBackend, current: Deployment) -> Iterator[str]:
    run = "OpenStack-Ansible's Keystone playbook"
    domain = backend.spec.domain.name.lower()
    for provider in current.variable("keystone_sp").get("trusted_idp_list").entries():
        if not backend.spec.ldap and provider.get("name").text() == provider_name(backend):
            yield _two_writers(provider.place, "this provider", run, "Remove that entry, or at least its protocols")

        for grant in provider.get("federated_identities").entries():
            group = grant.get("group").text()
            is_managed = any(item.name == group for item in backend.spec.groups or ())
            if is_managed and grant.get("project").is_set and grant.get("domain").text("default").lower() == domain:
                yield _two_writers(grant.place, f"a role of the group {group}", run)


def _directory(backend: KeystoneIdentityBackend, current: Deployment, *, uses_files: bool) -> Iterator[str]:
    name = current.domain_named(backend.spec.domain.name)
    if current.tool == "openstack-helm" and name in current.domains.keys() - current.domain_files.keys():
        yield _two_writers(current.domains[name].place, "this domain's settings", "`helm upgrade`")

    is_closed = current.domain_option(name, "user_filter").data == NO_USERS
    if current.kolla and uses_files and backend.metadata.deletion_timestamp and not is_closed:
        yield f"kolla-ansible never removes a domain. To end its logins, {kolla_clean_up(name, current)}"
