"""Import Keystone domain files and mappings, and validate the resulting backends."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from typing import Final

from moorage.app.export.current.deployment import Deployment, Source
from moorage.app.export.current.kolla import rendered
from moorage.app.export.current.values import Rendered
from moorage.app.keystone.import_sources import file_reader, read_sources, settings_in
from moorage.app.keystone.mapping import mapping_in
from moorage.app.offline.lint import lint_manifests
from moorage.core import names
from moorage.core.errors import InputError
from moorage.core.meta import Key
from moorage.core.unfilled import MARKER, placeholder, unfilled
from moorage.core.yamlwrite import dump_all
from moorage.keystone.importing import federation, ldap, oidc, templates
from moorage.keystone.importing.conf_file import Settings
from moorage.keystone.importing.remote_user import without_remote_user
from moorage.keystone.importing.result import Imported, resource_name
from moorage.runtime.manifests import files as manifest_files
from moorage.runtime.manifests.offline import Finding

_STAND_IN: Final = "unfilled.example.org"


@dataclass(frozen=True, slots=True)
class ImportOptions:
    keystone: str
    namespace: str
    name: str | None
    domain: str | None
    provider: federation.Provider
    is_external: bool = False
    is_literal: bool = False
    """Whether values that look like templates are real values."""
    current: Deployment = field(default_factory=Deployment)


def import_files(files: Sequence[str], options: ImportOptions, notes: list[str] | None = None) -> dict[str, Imported]:
    """Return the result for each file, or raise InputError. `notes` receives a line for each skipped file."""
    notes = [] if notes is None else notes
    check_names({"--keystone": options.keystone, "--namespace": options.namespace, "--name": options.name})
    sources = [source for file in files for source in read_sources(file, notes)]
    if kolla := options.current.kolla:
        sources = [rendered(kolla, item) if item.domain and not options.is_literal else item for item in sources]
    sources = sources or list(options.current.domain_files.values())
    if not sources:
        raise InputError("FILES", "none is given, and --current has no domain file", "Name a domain file or a mapping")
    if len(sources) > 1 and (options.name or options.domain or options.provider.issuer):
        raise InputError("--name, --domain and --issuer", "describe one file", "Import the files one at a time")

    results: dict[str, Imported] = {}
    for source in sources:
        settings = settings_in(source)
        templates.refuse_driver(source.label, settings or {})
        if settings is not None and len(sources) > 1 and not ldap.is_ldap(settings):
            has_ldap = any(section == "ldap" for section, _ in settings)
            effect = "Keystone does not use its [ldap] options" if has_ldap else "the domain needs no LDAP backend"
            why = f"[identity] driver is not ldap, so {effect}"
            notes.append(
                f"{source.label}: skipped: {why}" + (f" ({ldap.describe_driver(settings)})" if has_ldap else "")
            )
            continue

        result = _import_mapping(source, options) if settings is None else _import_domain(source, settings, options)
        if other := next((name for name, found in results.items() if found.key == result.key), None):
            why = f"would get the same name as {other}, {result.key.name}"
            raise InputError(source.label, why, "Import it separately with --name")
        results[source.label] = result

    if not results:
        raise InputError(
            ", ".join(files) or "--current",
            "no domain has [identity] driver = ldap",
            "Only LDAP domains can be imported",
        )

    for finding in admission_findings(results):
        result = results[finding.file]
        (result.left_out if finding.severity == "error" else result.notes).append(finding.message)
    return results


def check_names(options: Mapping[str, str | None]) -> None:
    """Raise InputError unless each given option is a DNS label."""
    for option, value in options.items():
        if value is not None and (problems := names.dns1123_label(value)):
            raise InputError(f"{option} {value!r}", problems[0])


def _import_mapping(source: Source, options: ImportOptions) -> Imported:
    mapping = mapping_in(source.label, source.text)
    domain = options.domain or placeholder("the name of the provider's existing domain")
    result = _start(options, options.domain or source.path.stem, domain)
    rules = list(mapping.rules)
    if not options.is_literal:
        rules = templates.without_templates(rules, "rules", result.left_out)

    config = options.current.oidc_config
    issuer = options.provider.issuer or (config.issuers[0] if len(config.issuers) == 1 else None)
    if federation.type_of(source.label, rules, options.provider) == "oidc":
        rules = without_remote_user(rules, config, issuer, result.key.name)
    federation.convert(source.label, rules, options.provider, result, version=mapping.version)

    if "oidc" in result.spec and issuer:
        result.spec["oidc"]["issuer"] = issuer
    oidc.fill_in(result, config, source.read_beside)
    return result


def _import_domain(source: Source, settings: Settings, options: ImportOptions) -> Imported:
    if not (domain := options.domain or source.domain):
        why = "the file is not named keystone.DOMAIN.conf or keystone.DOMAIN.json"
        raise InputError(source.label, why, "Name the domain with --domain")
    result = _start(options, domain, domain)
    is_literal = options.is_literal or isinstance(source.text, Rendered)
    ldap.convert(source.label, settings, result, file_reader(source, options.current), is_literal=is_literal)
    return result


def _start(options: ImportOptions, title: str, domain: str) -> Imported:
    key = Key(options.namespace, options.name or resource_name(title))
    return Imported(key, options.keystone, domain, options.is_external)


def admission_findings(results: Mapping[str, Imported]) -> list[Finding]:
    """Lint the backends. Placeholders get valid stand-ins, or they would hide the other errors."""
    given = []
    for number, (file, result) in enumerate(results.items()):
        host = f"{number}.{_STAND_IN}"
        backend = json.loads(MARKER.sub(f"https://{host}", json.dumps(result.backend)))
        if MARKER.fullmatch(result.domain):
            backend["spec"]["domain"]["name"] = host
        given.append(manifest_files.Manifest(file, 1, backend))
    return [finding for finding in lint_manifests(given, ()).findings if _STAND_IN not in finding.message]


def to_fill_in(result: Imported) -> list[str]:
    """Describe each placeholder in the manifests."""
    return [
        f"{obj['kind']} {obj['metadata']['name']}: {path}: {text}"
        for obj in (*result.secrets, result.backend)
        for path, text in unfilled(obj)
    ]


def files_of(results: Mapping[str, Imported]) -> dict[str, str]:
    """Keep Secrets in a file of their own, so that the backend's file can be committed."""
    files = {}
    for result in results.values():
        if result.secrets:
            files[f"{result.key.name}.secrets.yaml"] = dump_all(result.secrets)
        files[f"{result.key.name}.yaml"] = dump_all([result.backend])
    return files
