"""The `moorage keystone audit` command."""

import json
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from moorage.cli import completers
from moorage.cli.options import Output, fail_on_option, os_cloud_option, output_option
from moorage.cli.output import print_report, print_stderr
from moorage.core.errors import MoorageError
from moorage.core.meta import Key

if TYPE_CHECKING:
    from moorage.app.export.current.deployment import Deployment
    from moorage.keystone.access.api import Api
    from moorage.keystone.audit.directories import Directories
    from moorage.keystone.audit.snapshot import Snapshot

_TIMEOUT: Final = 120
"""Seconds per request. Keystone looks up every name in the list of role assignments."""


@click.command("audit", short_help="Find dangerous, broken and stale settings in any Keystone.")
@os_cloud_option
@fail_on_option
@click.option(
    "--check-headers",
    is_flag=True,
    help="Test whether forged claim headers reach Keystone. Creates and deletes an identity provider and a mapping.",
)
@click.option(
    "--directories",
    type=click.Choice(["reachable", "all", "none"]),
    default="reachable",
    help="LDAP domains in which Keystone looks up a user. By default, those whose server is reachable from here.",
)
@click.option(
    "--domain-files",
    multiple=True,
    metavar="PATH",
    help="Also check a keystone.DOMAIN.conf, or a folder or Secret manifest with such files. Repeatable.",
    shell_complete=completers.paths,
)
@click.option(
    "--current",
    multiple=True,
    type=click.Path(path_type=Path),
    help="/etc/kolla, or a file or folder with the deployed keystone.conf, domain files or Apache's. Repeatable.",
)
@click.option(
    "--keystone-version", metavar="VERSION", help="Check advisories against this output of `keystone-manage --version`."
)
@click.option(
    "--no-trusts", is_flag=True, help="Expect trusts to be off: report each one, and each EC2 credential of a trust."
)
@click.option("--out", type=click.Path(), metavar="FOLDER", help="Write manifests for what was found to this folder.")
@click.option("--keystone", default="keystone", help="Name of the ExternalKeystone in those manifests.")
@click.option("--namespace", "-n", default="openstack", help="Namespace of those manifests.")
@click.option(
    "--deployed-by",
    type=click.Choice(["kolla-ansible"]),
    help="The tool that keeps writing the OIDC providers of those manifests. Give --current its folder.",
)
@click.option("--quiet", "-q", is_flag=True, help="Do not show progress on standard error.")
@output_option
def command(
    os_cloud: str | None,
    fail_on: str,
    check_headers: bool,
    out: str | None,
    keystone: str,
    namespace: str,
    quiet: bool,
    output: Output,
    directories: Directories,
    domain_files: tuple[str, ...],
    current: tuple[Path, ...],
    keystone_version: str | None,
    deployed_by: str | None,
    no_trusts: bool,
) -> None:
    """Find dangerous, broken and stale settings in any Keystone.

    Reads identity providers, mappings, stored LDAP settings, role assignments, and the trusts and application
    credentials of administrators. It needs a system reader or an administrator, and no cluster. Only --check-headers
    writes to Keystone.

    Example:  moorage keystone audit --os-cloud production
    """
    from moorage.app.export.current.read import read_deployment
    from moorage.app.keystone.audit_files import default_directory, domain_sources, keystone_conf
    from moorage.app.keystone.import_backends import check_names
    from moorage.app.keystone.import_sources import domain_configs, read_sources
    from moorage.keystone.access.api import Api
    from moorage.keystone.audit.checks import find_faults, find_verdicts
    from moorage.keystone.audit.checks.advisories import check_version
    from moorage.keystone.audit.collect import collect
    from moorage.openstack.audit.findings import Gap, failure_of
    from moorage.openstack.audit.report import AuditReport
    from moorage.openstack.clouds.credentials import open_cloud

    check_names({"--keystone": keystone, "--namespace": namespace})
    if keystone_version is not None:
        check_version(keystone_version)
    progress = (lambda _line: None) if quiet else print_stderr

    deployment = read_deployment(current)
    conf = keystone_conf(deployment)

    skipped: list[str] = []
    named = [source for path in domain_files for source in read_sources(path, skipped)]
    deployment.domain_files |= {source.domain: source for source in named if source.domain}
    configs = domain_configs([*named, *domain_sources(deployment)]) | default_directory(conf)
    for line in skipped:
        print_stderr(line)

    with open_cloud(os_cloud, _TIMEOUT) as region:
        api = Api(region)
        snapshot = collect(api, progress, directories, configs, conf, keystone_version or "", no_trusts=no_trusts)
        failure = _check_headers(api, snapshot, progress) if check_headers else None

    snapshot.apache = deployment.oidc_config.directives
    snapshot.gaps += [Gap("not-checked", *note) for note in sorted(deployment.unread)]
    verdicts = find_verdicts(snapshot)
    needs = {id: verdict.needs for id, verdict in verdicts.items() if verdict.needs}
    checks = {id: (verdict.result, verdict.reason) for id, verdict in verdicts.items()}
    report = AuditReport(api.url, find_faults(snapshot), snapshot.gaps, api.requests, checks, needs)
    print_report(report, output)
    if out is not None:
        _write_manifests(api, snapshot, Key(namespace, keystone), deployment, Path(out), deployed_by)
    if failure:
        raise failure
    if report.reaches(fail_on):
        raise click.exceptions.Exit(1)
    if incomplete := failure_of(report.gaps, "Log in with the password of a system reader, in system scope"):
        raise incomplete


def _check_headers(api: Api, snapshot: Snapshot, progress: Callable[[str], None]) -> MoorageError | None:
    """Return a failure instead of raising it, so that the rest of the audit is still reported."""
    from moorage.keystone.audit.header_check import check_headers
    from moorage.openstack.audit.findings import Gap

    try:
        check_headers(api, snapshot, progress)
    except MoorageError as error:
        snapshot.gaps.insert(0, Gap("failed", "the header check", error.why))
        return error
    return None


def _write_manifests(
    api: Api, snapshot: Snapshot, key: Key, current: Deployment, folder: Path, deployed_by: str | None
) -> None:
    from moorage.app.keystone.audit_manifests import build_manifests
    from moorage.app.offline.new_files import create_files
    from moorage.app.offline.saved_documents import save_document
    from moorage.runtime.manifests.files import readable_in

    files, notes, documents, _ = build_manifests(api, snapshot, key, current, deployed_by, [*readable_in(folder)])
    for line in (*(f"wrote {path}" for path in create_files(folder, files)), *notes):
        print_stderr(line)

    for url, document in documents.items():
        if warning := save_document(folder, url, json.dumps(document).encode()):
            print_stderr(warning)
