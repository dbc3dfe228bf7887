"""The `moorage keystone explain-login` command."""

from __future__ import annotations

import json
from functools import partial
from typing import TYPE_CHECKING, Final

import click

from moorage.app.cluster import Target, with_client
from moorage.cli import completers
from moorage.cli.options import Output, context_option, kubeconfig_option, namespace_option, output_option
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject

if TYPE_CHECKING:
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
    help="Test the user's command-line login, with this entry of clouds.yaml.",
    shell_complete=completers.clouds,
)
@namespace_option
@output_option
@kubeconfig_option
@context_option
def command(
    user: str | None,
    backend: str | None,
    project: str | None,
    claims: str | None,
    os_cloud: str | None,
    namespace: str | None,
    output: Output,
    kubeconfig: str | None,
    context: str | None,
) -> None:
    """Find out why a user cannot log in.

    For a directory, reads the user's entry with the backend's bind account. For OIDC and SAML, prints a link to a test
    login, and shows the claims that arrive and the rules that match. It then asks Keystone for the groups and roles.

    It needs no password of the user, and changes nothing. The exit status is 1 if a step fails, and 3 if none fails but
    one could not be checked.

    Example:  moorage keystone explain-login alice -n openstack --project demo
    """
    from moorage.app.keystone.explain_login import check_name, find_backend

    for argument, value in (("USER", user), ("--project", project)):
        if value is not None:
            check_name(argument, value)
    if claims and os_cloud:
        raise InputError("--claims", "cannot be combined with --os-cloud", "Give one of them")

    target = Target(kubeconfig, context, namespace)
    is_sign_on = user is None or bool(claims or os_cloud)
    found = with_client(
        target, partial(find_backend, name=backend, search=namespace is None, prefer_ldap=not is_sign_on)
    )

    if found.spec.ldap is None:
        result, text = _sign_on(target, found, user or "", project or "", claims, os_cloud)
    elif user is None or is_sign_on:
        raise InputError(f"backend {found.metadata.name}", "is a directory", "Give USER, and no --claims or --os-cloud")
    else:
        result, text = _directory(target, found, user, project or "")

    # JSON is ASCII, so that a value from the directory or provider cannot control the terminal.
    click.echo(json.dumps(result, indent=2) if output is Output.json else text)
    raise click.exceptions.Exit(_EXIT_CODES[result["status"]])


def _directory(target: Target, backend: KeystoneIdentityBackend, user: str, project: str) -> tuple[JsonObject, str]:
    from moorage.app.keystone.explain_login import gather_facts
    from moorage.keystone.login.decide import explain
    from moorage.keystone.login.report import to_json, to_text

    facts = with_client(target, lambda client, _: gather_facts(client, backend, user, project))
    explanation = explain(facts)
    return to_json(facts, explanation), to_text(facts, explanation)


def _sign_on(
    target: Target, backend: KeystoneIdentityBackend, user: str, project: str, claims: str | None, cloud: str | None
) -> tuple[JsonObject, str]:
    from moorage.app.keystone.explain_sign_on import Request, gather_facts
    from moorage.keystone.login.sign_on.decide import explain
    from moorage.keystone.login.sign_on.report import to_json, to_text

    facts = gather_facts(target, backend, Request(user, project, claims, cloud))
    explanation = explain(facts)
    return to_json(facts, explanation), to_text(facts, explanation)
