"""Convert the directories and identity providers of a snapshot into backends of an ExternalKeystone."""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from typing import Final

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key
from moorage.keystone.importing import domain_config, federation, ldap, oidc
from moorage.keystone.importing.host_files import DomainFile, HostFiles
from moorage.keystone.importing.remote_user import without_remote_user
from moorage.keystone.importing.result import Imported, resource_name
from moorage.keystone.mapping.schema import fault
from moorage.keystone.types.backend import ADOPT, ADOPT_CONFIG

from .snapshot import Snapshot

_TYPES: Final = {"openid": "oidc", "oidc": "oidc", "saml2": "saml", "saml": "saml"}
"""By protocol ID, for rules whose claim names do not show the type."""


@dataclass(slots=True)
class Backends:
    """The backends, and the reason for each object that has none. Both are keyed by the object in the cloud."""

    converted: dict[str, Imported] = field(default_factory=dict)
    skipped: dict[str, str] = field(default_factory=dict)


def convert(snapshot: Snapshot, keystone: Key, files: HostFiles) -> Backends:
    backends, names = Backends(), {keystone.name}  # each name also names a file
    for label, title, domain_id, fill in _candidates(snapshot, files):
        base = resource_name(title)
        name = next(name for n in count(1) if (name := base if n == 1 else f"{base[:55]}-{n}") not in names)
        result = Imported(
            keystone._replace(name=name), keystone.name, snapshot.domain_name(domain_id), is_external=True
        )
        try:
            if domain_id not in snapshot.domains.items:
                raise InputError(label, "its domain was not seen")
            fill(label, result)
        except InputError as error:
            backends.skipped[label] = error.why
        else:
            backends.converted[label] = result
            names.add(name)
    return backends


def _candidates(
    snapshot: Snapshot, files: HostFiles
) -> Iterator[tuple[str, str, str, Callable[[str, Imported], None]]]:
    for id, config in snapshot.configs.items() if files.uses_database else ():
        name = snapshot.domain_name(id)
        yield f"domain {name}", name, id, partial(_directory, config)
    for name, file in () if files.uses_database else files.domains.items():
        yield file.label, name, snapshot.domain_id({"name": name}) or "", partial(_domain_file, file)
    for id, provider in snapshot.providers.items.items():
        yield (
            f"identity provider {id}",
            id,
            provider.get("domain_id") or "",
            partial(_provider, snapshot, files, provider),
        )


def _directory(config: JsonObject, label: str, result: Imported) -> None:
    ldap.convert(label, domain_config.parse(label, config), result, _refuse_file)
    result.notes.append(
        f'to let the backend take over the stored configuration, annotate it with {ADOPT_CONFIG}="true"'
    )


def _domain_file(file: DomainFile, label: str, result: Imported) -> None:
    ldap.convert(label, file.settings, result, file.read_beside, is_literal=file.is_literal)


def _refuse_file(name: str) -> str:
    # A path from the cloud must never make the audit read a file of this machine.
    raise InputError(name, "is on the Keystone hosts")


def _provider(snapshot: Snapshot, files: HostFiles, provider: JsonObject, label: str, result: Imported) -> None:
    protocols = [*snapshot.protocols[provider["id"]].items.values()]
    issuers = provider.get("remote_ids") or []
    if not provider.get("enabled"):
        raise InputError(label, "it is disabled")
    if not protocols:
        raise InputError(label, "it has no protocol")

    protocol, *others = sorted(protocols, key=lambda item: (_TYPES.get(item["id"]) != "oidc", item["id"]))
    result.notes += [f"protocol {item['id']} stays as it is, because a backend manages one" for item in others]
    if _TYPES.get(protocol["id"]) == "oidc":
        issuers = list(filter(files.oidc.find, issuers)) or issuers
    if len(issuers) > 1:
        result.notes.append(f"declare the remote ID of protocol {protocol['id']}, one of {', '.join(sorted(issuers))}")

    mapping = snapshot.mappings.items.get(protocol["mapping_id"])
    if mapping is None or fault(mapping["rules"], schema_3=True):
        raise InputError(label, f"its mapping {protocol['mapping_id']} is missing or has an unknown format")
    facts = federation.Provider(_TYPES.get(protocol["id"]), issuers[0] if len(issuers) == 1 else None)
    rules = mapping["rules"]
    if federation.type_of(label, rules, facts) == "oidc":
        rules = without_remote_user(rules, files.oidc, facts.issuer, provider["id"])
    federation.convert(label, rules, facts, result, version=mapping.get("schema_version") or "")
    result.spec[result.spec["type"].lower()] |= {"identityProviderName": provider["id"], "protocolID": protocol["id"]}
    oidc.fill_in(result, files.oidc, files.read_file)
    if files.deployed_by and "oidc" in result.spec:
        oidc.prefer_discovery(result, files.oidc)
    else:
        result.notes.append(f'to let the backend take over the existing provider, annotate it with {ADOPT}="true"')
