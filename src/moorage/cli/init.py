"""The `moorage init` command."""

import os
import re
import shlex
import sys
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import click

from moorage.cli import completers
from moorage.cli.init_repository import init_repository
from moorage.cli.output import print_warning
from moorage.core.errors import InputError
from moorage.core.meta import Key
from moorage.core.unfilled import MARKER

if TYPE_CHECKING:
    from moorage.app.starters.parents import Destination
    from moorage.app.starters.result import Inspected

_FILE = click.Path(path_type=Path)
_EXAMPLE_ADDRESS: Final = re.compile(r"(?m)^[^#\n]*example\.(org|com)")
_SERVER: Final = ("ca_file", "allow_cleartext", "groups", "project", "project_domain", "role")
_PROVIDER: Final = (*_SERVER, "id_claim", "name_claim", "groups_claim")


class _Mode(NamedTuple):
    """The option that makes a starter complete, and the others that it allows."""

    option: str = ""
    others: tuple[str, ...] = ()
    example: str = ""


_MODES: Final = {
    "ldap": _Mode("url", (*_SERVER, "bind_user", "password_file", "start_tls", "base_dn"), "ldaps://dc1.example.org"),
    "oidc": _Mode(
        "issuer",
        (*_PROVIDER, "client_id", "client_secret_file", "cli_client_id", "cli_token", "discovery_url"),
        "https://idp.example.org",
    ),
    "saml": _Mode("metadata", _PROVIDER, "https://idp.example.org/metadata"),
    "externalkeystone": _Mode("deployed_by"),
    "repository": _Mode("os_cloud", ("host", "owner", "current"), "production"),
    "keystone": _Mode("public_url", ("dashboards",), "https://keystone.example.org/v3"),
}


@click.command("init")
@click.argument(
    "kind",
    required=False,
    help="A Moorage kind such as keystone or project, a backend type (ldap, active-directory, freeipa, oidc, saml,"
    " nfs, rbd), sample-directory, or repository.",
    shell_complete=completers.starters,
)
@click.option("--name", help="Name of the resource. Default: depends on the kind.")
@click.option("--namespace", "-n", help="Namespace. Default: openstack, or pocket-id for the Pocket-ID kinds.")
@click.option("--out", type=_FILE, metavar="FOLDER", help="Write a file here. Default: standard output.")
@click.option("--url", metavar="URL", help="Inspect this LDAP server, such as ldaps://dc1.example.org.")
@click.option("--bind-user", metavar="NAME_OR_DN", help="Account that can read the directory's users and groups.")
@click.option("--password-file", type=_FILE, metavar="FILE", help="Its password. Default: ask on the terminal.")
@click.option("--ca-file", type=_FILE, metavar="FILE", help="CA of the server's certificate. Default: the system's.")
@click.option("--start-tls", is_flag=True, help="Encrypt an ldap:// connection with STARTTLS.")
@click.option("--allow-cleartext", is_flag=True, help="Accept an ldap:// or http:// connection that is not encrypted.")
@click.option("--base-dn", metavar="DN", help="Where to look for users and groups. Default: the server's own base.")
@click.option("--issuer", metavar="URL", help="Inspect this OpenID provider.")
@click.option("--discovery-url", metavar="URL", help="Its discovery document, if that is not below the issuer.")
@click.option("--client-id", metavar="ID", help="Keystone's client at that provider. Default: keystone.")
@click.option("--client-secret-file", type=_FILE, metavar="FILE", help="Its secret. Default: ask on the terminal.")
@click.option("--cli-client-id", metavar="ID", help="Public client with which the openstack command logs in.")
@click.option("--cli-token", type=click.Choice(["id", "access"]), help="Token that the command sends. Default: id.")
@click.option(
    "--metadata",
    metavar="URL_OR_FILE",
    help="Inspect this metadata of a SAML provider.",
    shell_complete=completers.paths,
)
@click.option("--id-claim", metavar="NAME", help="Claim or attribute with the user's permanent ID. Default: a guess.")
@click.option("--name-claim", metavar="NAME", help="The one with the user's name. Default: a guess.")
@click.option("--groups-claim", metavar="NAME", help="The one with the user's groups. Default: a guess.")
@click.option("--group", "groups", multiple=True, metavar="NAME", help="Give this group a role. Repeatable.")
@click.option("--project", metavar="NAME", help="Project on which the groups get the role. This does not create it.")
@click.option("--project-domain", metavar="NAME", help="Domain of that project. Default: the backend's domain.")
@click.option("--role", metavar="NAME", help="Role of the groups. Default: member.")
@click.option("--public-url", metavar="URL", help="Address of a new Keystone for browsers. Enables single sign-on.")
@click.option(
    "--dashboard", "dashboards", multiple=True, metavar="URL", help="Trust this /auth/websso/ URL. Repeatable."
)
@click.option("--deployed-by", type=click.Choice(["kolla-ansible"]), help="Tool that deploys an ExternalKeystone.")
@click.option(
    "--os-cloud",
    metavar="NAME",
    help="For a repository: import this entry of clouds.yaml.",
    shell_complete=completers.clouds,
)
@click.option("--host", type=click.Choice(["gitlab", "github"]), help="Git host of that repository. Default: gitlab.")
@click.option("--owner", metavar="@NAME", help="Its code owner, as the git host names them. Default: @cloud-owners.")
@click.option("--current", type=_FILE, multiple=True, help="Keystone's and Apache's files, to import too. Repeatable.")
@click.pass_context
def command(
    context: click.Context,
    /,
    kind: str | None,
    name: str | None,
    namespace: str | None,
    out: Path | None,
    **options: Any,
) -> None:
    """Write commented starter manifests.

    Includes the Secrets that the resource needs. Passwords that Moorage sets are generated. Credentials of other
    systems are `<REPLACE with ...>` placeholders, which `lint` and `apply` reject. No file is ever overwritten:
    an existing one is kept, which is an error only if options ask for other content. An object that another file
    in FOLDER defines is refused.

    A backend refers to the Keystone, ExternalKeystone or Cinder in FOLDER, if there is exactly one, and takes its
    namespace. A project also looks in the two folders above FOLDER.

    With --url, `init ldap` reads the directory and writes a backend that needs no edit. It shows a few users and
    groups, and says what it guessed. The manifest contains the bind password, unless it is printed on a terminal.

    `init oidc --issuer` and `init saml --metadata` do the same for a provider, and print what to register there.

    `init repository --os-cloud NAME` imports a cloud in use into a new folder, with one file for each team, their code
    owners and a pipeline. It changes nothing in the cloud.

    Example:  moorage init keystone
    """
    from moorage.app.offline.new_files import create_files
    from moorage.app.offline.saved_documents import save_document
    from moorage.app.starters import DIRECTORIES, STARTERS, destination_of, starter_file
    from moorage.app.starters.public_access import PublicAccess

    if kind is None:
        raise click.UsageError(f"Name one of the starters {', '.join(STARTERS)}")

    given = {name: value for name, value in options.items() if value not in (None, False, ())}
    if kind == "repository":
        _check_options(context, kind, given)
        init_repository(out, Key(namespace or "openstack", name or "keystone"), **given)
        return

    destination = destination_of(kind, name, namespace, out)
    starter = "ldap" if destination.starter in DIRECTORIES else destination.starter
    _check_options(context, starter, given)

    is_plain = not given and namespace is None
    if out and is_plain and os.path.isfile(out / destination.file_name):
        click.echo(f"kept {out / destination.file_name}, which already exists")
        return

    parent = destination.parent
    if parent.is_ambiguous:
        print_warning(f"{out} has several services, so the backend refers to {parent.kind} {parent.name}; check that")

    deployed_by = given.pop("deployed_by", "")
    discovery = None
    if given and starter != "keystone":
        text, _, discovery = _inspect(destination, given, to_file=out is not None)
    else:
        _, text = starter_file(kind, name, namespace, out, PublicAccess(**given), deployed_by)

    if out is None:
        click.echo(text, nl=False)
        return

    (path,) = create_files(out, {destination.file_name: text})
    click.echo(f"wrote {path}")
    if out.suffix in (".yaml", ".yml"):
        print_warning(f"--out names a folder, so {out} is one. For a single file, redirect the output instead")
    if discovery and parent.is_external and (warning := save_document(out, *discovery)):
        print_warning(warning)

    unfinished = ["the <REPLACE ...> values"] if MARKER.search(text) else []
    if not given and _EXAMPLE_ADDRESS.search(text):
        unfinished.append("the example addresses")
    edit = f"Replace {' and '.join(unfinished)}" if unfinished else "Review it"
    new_project = "" if given.get("project_domain") else given.get("project", "")
    click.echo(f"{edit}, then {_next_step(destination, out, new_project)}", err=True)


def _next_step(destination: Destination, out: Path, new_project: str) -> str:
    """Describe what the user should run after the starter is written.

    `new_project` is in the backend's own domain, so it can be created only after the first apply.
    """
    from moorage.app.starters.parents import find_parent, project_root

    root = project_root(out, (destination.parent.kind,)) if destination.starter == "project" else out
    folder = shlex.quote(str(root))
    state = shlex.quote(f"{root.resolve().name}.state")
    apply = f"moorage apply {folder} --os-cloud kolla-admin --state {state} --current /etc/kolla"
    export = f"moorage export {folder} --layout kolla-native --out /etc/kolla"

    if destination.starter == "project" and out.name == "teams" and (root.resolve().parent / "CODEOWNERS").exists():
        return "add the file to CODEOWNERS, and open a merge request"
    if destination.starter == "externalkeystone":
        return f"add a backend, as with: moorage init ldap --out {folder}"
    if destination.parent.deployed_by:
        return "\n  ".join(("run:", apply, export, "kolla-ansible reconfigure -i INVENTORY --tags keystone", apply))
    if destination.parent.is_external:
        return f"run: moorage apply {folder} --os-cloud CLOUD --state {state} --out files"
    if destination.starter in ("nfs", "rbd") and find_parent(out, ("ExternalKeystone",), None).deployed_by:
        return f"run: {export}"

    file = shlex.quote(str(out / destination.file_name))
    if not new_project:
        return f"run: moorage apply --wait -f {file}"

    steps = (
        f"moorage apply -f {file}",
        f"moorage wait KeystoneIdentityBackend {destination.name} -n {destination.namespace} --for DomainReady",
        f"openstack project create --or-show --domain {destination.name} {shlex.quote(new_project)}",
        f"moorage apply --wait -f {file}",
    )
    return "\n  ".join(("run:", *steps))


def _check_options(context: click.Context, starter: str, given: dict[str, Any]) -> None:
    flags = {option.name: option.opts[0] for option in context.command.params}
    mode = _MODES.get(starter, _Mode())

    for name in given:
        if name not in (mode.option, *mode.others):
            kinds = " or ".join(kind for kind, other in _MODES.items() if name in (other.option, *other.others))
            raise InputError(flags[name], f"is only for the starter {kinds}", "Leave it out, or name that starter")
        if mode.option not in given:
            needed = flags[mode.option]
            raise InputError(flags[name], f"needs {needed}", f"Name the server, as in {needed} {mode.example}")


def _inspect(destination: Destination, given: dict[str, Any], *, to_file: bool) -> Inspected:
    """Read the server, and print the report."""
    hide_secrets = not to_file and sys.stdout.isatty()
    report = partial(click.echo, err=not to_file)

    if "url" in given:
        from moorage.app.starters.directory.flags import Flags
        from moorage.app.starters.directory.inspected import inspect_directory

        inspected = inspect_directory(Flags(**given), destination, hide_password=hide_secrets)
    else:
        from moorage.app.starters.provider.flags import ProviderFlags
        from moorage.app.starters.provider.inspected import inspect_provider

        inspected = inspect_provider(ProviderFlags(**given), destination, report, hide_secrets=hide_secrets)

    report("\n".join(inspected.report))
    return inspected
