"""Build the files of `keystone audit --out`. A backend that admission refuses is left out, with the reason."""

from collections.abc import Sequence
from dataclasses import replace
from typing import NamedTuple

from moorage.app.export.current.deployment import Deployment
from moorage.app.export.current.values import Rendered
from moorage.app.keystone.import_backends import admission_findings, files_of, to_fill_in
from moorage.app.keystone.import_sources import file_reader, settings_in
from moorage.app.review.declared import declared_roles
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject, Key, text_at
from moorage.core.unfilled import unfilled
from moorage.core.yamlwrite import dump_all
from moorage.keystone.access.api import Api
from moorage.keystone.audit import backends, external_keystone, group_roles
from moorage.keystone.audit.snapshot import Snapshot
from moorage.keystone.connection.reference import is_external
from moorage.keystone.importing.host_files import DomainFile, HostFiles
from moorage.keystone.importing.ldap import certificates_in
from moorage.keystone.importing.result import Imported
from moorage.keystone.roles.assignments import Assignment
from moorage.keystone.types.project import KIND as PROJECT
from moorage.process.files import MEDIUM_FILE, read_limited
from moorage.runtime.manifests.files import Manifest, text_of
from moorage.runtime.pruning import KEPT_NAMESPACE


class Manifests(NamedTuple):
    """`omissions` are those of the `notes` that name what the files lack."""

    files: dict[str, str]
    notes: list[str]
    documents: dict[str, JsonObject]
    omissions: list[str]


def build_manifests(
    api: Api,
    snapshot: Snapshot,
    key: Key,
    current: Deployment,
    deployed_by: str | None = None,
    existing: Sequence[Manifest] = (),
) -> Manifests:
    """`existing` are the manifests that the new files will join."""
    notes: list[str] = []
    host = replace(_host_files(current, snapshot, notes), deployed_by=deployed_by, system_cas=_system_cas(current))
    found = backends.convert(snapshot, key, host)
    found.skipped |= _refusals(found.converted)
    results = {label: result for label, result in found.converted.items() if label not in found.skipped}

    for result in results.values():
        group_roles.declare(snapshot, result, _of_projects(result, existing))
    for label, why in _refusals(results).items():
        group_roles.leave_out(results[label], why)

    keystone, secrets = external_keystone.build(snapshot, key, api, _ca_bundle(api), results.values(), host)

    notes += [f"{label}: skipped: {why}" for label, why in found.skipped.items()]
    omissions = [*notes, *(f"{label}: not imported: {line}" for label in results for line in results[label].left_out)]

    if keystone["spec"]["domainConfig"] == "API":
        notes.append(
            "note: domainConfig is API, which needs [identity] domain_configurations_from_database in Keystone"
        )
    for obj in (*secrets, keystone):
        notes += [f"fill in: {obj['kind']} {obj['metadata']['name']}: {path}: {text}" for path, text in unfilled(obj)]
    if secrets:
        notes.append(f"note: only an operator needs {key.name}.secrets.yaml; to apply with --os-cloud, delete it")
    for label, result in results.items():
        for kind, lines in (("note", result.notes), ("not imported", result.left_out), ("fill in", to_fill_in(result))):
            notes += [f"{label}: {kind}: {line}" for line in lines]
    metadata = {"name": key.namespace, "annotations": KEPT_NAMESPACE}
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": metadata}
    files = {f"{key.name}.secrets.yaml": dump_all(secrets)} if secrets else {}
    files[f"{key.name}.yaml"] = dump_all([namespace, keystone])
    documents = {url: document for result in results.values() for url, document in result.documents.items()}
    return Manifests(files | files_of(results), notes, documents, omissions)


def _of_projects(result: Imported, existing: Sequence[Manifest]) -> set[Assignment]:
    """Return the roles that existing KeystoneProjects ask of this backend."""
    projects = [
        item
        for item in existing
        if item.kind == PROJECT.kind and is_external(item.object)
        if text_at(item.object, "spec", "keystoneRef", "name") == result.keystone
    ]
    return {role.assignment for role in declared_roles(projects) if role.backend == result.key}


def _refusals(results: dict[str, Imported]) -> dict[str, str]:
    """Return the first admission error of each backend."""
    errors: dict[str, str] = {}
    for finding in admission_findings(results):
        if finding.severity == "error":
            errors.setdefault(finding.file, finding.message)
    return errors


def _system_cas(current: Deployment) -> str:
    if current.kolla is None or not current.kolla.has_globals:
        return ""
    if current.variable("kolla_base_distro").text("rocky") in ("debian", "ubuntu"):
        return "/etc/ssl/certs/ca-certificates.crt"
    return "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem"


def _host_files(current: Deployment, snapshot: Snapshot, notes: list[str]) -> HostFiles:
    """Collect the domain files, OIDC settings and authentication methods to import, and note what is skipped.

    Keystone reads either its database or the domain files. Without keystone.conf, a stored configuration decides.
    """
    switch = current.option("identity", "domain_configurations_from_database")
    is_known = switch.is_set or current.option("identity", "domain_specific_drivers_enabled").is_set
    uses_database = switch.is_true() if is_known or current.kolla else bool(snapshot.configs)

    if uses_database:
        why = "domainConfig is API; if Keystone reads this file, give --current its keystone.conf"
        notes += [f"{source.label}: skipped: {why}" for source in current.domain_files.values()]
    else:
        why = "Keystone reads domain files, and ignores the stored configuration"
        notes += [f"domain {snapshot.domain_name(id)}: skipped: {why}" for id in snapshot.configs]
    if not current.sources:
        notes.append("note: to import domain files and OIDC settings, give --current Keystone's and Apache's files")

    domains = {}
    for name, source in current.domain_files.items():
        try:
            is_literal = isinstance(source.text, Rendered)
            domains[name] = DomainFile(
                source.label, settings_in(source) or {}, file_reader(source, current), is_literal
            )
        except InputError as error:
            notes.append(f"{error.what}: skipped: {error.why}")

    # An assumed default has a file but no line. Declaring it could remove the methods of a file that was not given.
    is_assumed = any(current.option("auth", "methods").place == source.label for source in current.sources)
    if current.kolla:
        is_assumed = any(not note.file.endswith("passwords.yml") for note in current.unread)
    methods = [] if is_assumed else current.auth_methods()
    return HostFiles(uses_database, domains, current.oidc_config, methods, text_of)


def _ca_bundle(api: Api) -> str | None:
    if api.ca_file is None or not api.url.startswith("https://"):
        return None
    return (
        certificates_in(read_limited(api.ca_file, MEDIUM_FILE).decode(errors="replace"))
        if api.ca_file.is_file()
        else ""
    )
