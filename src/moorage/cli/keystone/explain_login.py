"""The `moorage keystone explain-login` command."""

import os
from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from moorage.app.connection.cluster import Target
from moorage.cli import completers
from moorage.cli.manifest_input import filename_option, read_manifests
from moorage.cli.options import (
    Output,
    namespace_option,
    output_option,
    target_options,
)
from moorage.cli.output import print_json, print_prose
from moorage.cli.state import state_option
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject

if TYPE_CHECKING:
    from moorage.app.keystone.explain_login import Source
    from moorage.keystone.types.backend import KeystoneIdentityBackend

_EXIT_CODES: Final = {"passed": 0, "failed": 1, "unknown": 3}


@click.command("explain-login", short_help="Find out why a user cannot log in.")
@click.argument("user", required=False, help="The name with which the user logs in. Optional for single sign-on.")
@click.option("--backend", metavar="NAME", help="Name of the backend. Default: the only one.")
@click.option("--project", metavar="NAME", help="Require a role on this project. Default: any role.")
@click.option(
    "--claims", metavar="FILE", help="Explain the saved page of an earlier test login.", shell_complete=completers.paths
)
@click.option(
    "--os-cloud",
    metavar="NAME",
    help="With -f: entry of clouds.yaml that reads Keystone, by default OS_CLOUD. Without -f: same as --user-cloud.",
    shell_complete=completers.clouds,
)
@click.option(
    "--user-cloud",
    metavar="NAME",
    help="Test the user's command-line login, with this entry of clouds.yaml.",
    shell_complete=completers.clouds,
)
@filename_option
@state_option
@namespace_option
@output_option
@target_options
def command(
    user: str | None,
    backend: str | None,
    project: str | None,
    claims: str | None,
    os_cloud: str | None,
    user_cloud: str | None,
    filenames: tuple[str, ...],
    state: Path | None,
    output: Output,
    target: Target,
) -> None:
    """Find out why a user cannot log in.

    For a directory, reads the user's entry with the backend's bind account. For OIDC and SAML, prints a link to a test
    login, and shows the claims that arrive and the rules that match. It then asks Keystone for the groups and roles.

    With -f, it needs no cluster. It takes the manifests, --os-cloud and --state of `moorage plan`.

    It needs no password of the user, and changes nothing. The exit status is 1 if a step fails, and 3 if none fails but
    one could not be checked.

    Example:  moorage keystone explain-login alice -n openstack --project demo
    """
    from moorage.app.keystone.explain_login import ClusterSource, check_name

    for argument, value in (("USER", user), ("--project", project)):
        if value is not None:
            check_name(argument, value)
    if state and not filenames:
        raise click.UsageError("--state needs the manifests; add -f PATH")
    if filenames and (target.kubeconfig or target.context):
        raise click.UsageError("-f cannot be combined with --kubeconfig or --context")
    if os_cloud and user_cloud and not filenames:
        raise click.UsageError("--os-cloud with --user-cloud needs the manifests; add -f PATH")

    cloud_option, cloud = ("--user-cloud", user_cloud) if filenames or user_cloud else ("--os-cloud", os_cloud)
    if claims and cloud:
        raise InputError("--claims", f"cannot be combined with {cloud_option}", "Give one of them")

    source: Source = ClusterSource(target)
    if filenames:
        source = _manifest_source(filenames, state, os_cloud, target.namespace or "default")

    is_sign_on = user is None or bool(claims or cloud)
    found = source.backend(backend, prefer_ldap=not is_sign_on)

    if found.spec.ldap is None:
        result, text = _sign_on(source, found, user or "", project or "", claims, cloud)
    elif user is None or is_sign_on:
        fix = f"Give USER, and no --claims or {cloud_option}"
        raise InputError(f"backend {found.metadata.name}", "is a directory", fix)
    else:
        result, text = _directory(source, found, user, project or "")

    if output is Output.json:
        print_json(result, ascii_only=True)
    else:
        print_prose(text, indent="    ")
    raise click.exceptions.Exit(_EXIT_CODES[result["status"]])


def _manifest_source(paths: tuple[str, ...], state: Path | None, os_cloud: str | None, namespace: str) -> Source:
    from moorage.app.keystone.explain_manifests import ManifestSource
    from moorage.app.state.cloud import Cloud
    from moorage.app.state.declare import Request
    from moorage.openstack.clouds.credentials import open_cloud

    manifests = read_manifests(paths, Target(None, None, namespace)).manifests
    region = click.get_current_context().with_resource(open_cloud(os_cloud or os.environ.get("OS_CLOUD")))
    return ManifestSource(Request(manifests, namespace), state, Cloud(region))


def _directory(source: Source, backend: KeystoneIdentityBackend, user: str, project: str) -> tuple[JsonObject, str]:
    from moorage.app.keystone.explain_login import gather_facts
    from moorage.keystone.login.decide import explain
    from moorage.keystone.login.report import to_json, to_text

    facts = gather_facts(source, backend, user, project)
    explanation = explain(facts)
    return to_json(facts, explanation), to_text(facts, explanation)


def _sign_on(
    source: Source, backend: KeystoneIdentityBackend, user: str, project: str, claims: str | None, cloud: str | None
) -> tuple[JsonObject, str]:
    from moorage.app.keystone.explain_sign_on import Request, gather_facts
    from moorage.keystone.login.sign_on.decide import explain
    from moorage.keystone.login.sign_on.report import to_json, to_text

    facts = gather_facts(source, backend, Request(user, project, claims, cloud))
    explanation = explain(facts)
    return to_json(facts, explanation), to_text(facts, explanation)
