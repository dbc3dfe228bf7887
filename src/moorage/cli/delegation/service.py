"""`moorage delegation init|serve|check|dev-svid`."""

from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from moorage.core.errors import InputError

from .options import config_option, run


@click.command()
@click.argument("directory", type=click.Path(file_okay=False, path_type=Path))
@click.option("--dev", is_flag=True, help="Create a local CA and SVIDs instead of using SPIRE. Not for production.")
@click.option("--auth-url", envvar="OS_AUTH_URL", help="URL of Keystone. Default: OS_AUTH_URL.")
@click.option("--username", default="delegation", help="The service's Keystone account.")
@click.option("--password-file", type=click.Path(exists=True, dir_okay=False, path_type=Path), help="Its password.")
@click.option("--project-name", help="Project to scope the account to. Default: system scope.")
@click.option("--trust-domain", help="SPIFFE trust domain. With --dev, the default is dev.example.")
@click.option("--workload-api-socket", help="Address of the SPIRE agent, such as unix:///run/spire/agent.sock.")
@click.option(
    "--workload-role",
    "workload_roles",
    multiple=True,
    help="Turn grants to workloads on, and let them hold this role. Repeatable. SPIFFE is then optional.",
)
@click.option("--public-address", default="127.0.0.1:8443", help="Address of the listener for users.")
@click.option("--internal-address", default="127.0.0.1:8444", help="Address of the mutual TLS listener.")
@click.option("--public-endpoint", help="URL at which users reach the service. Default: from --public-address.")
@click.option("--internal-endpoint", help="URL at which services reach it. Default: from --internal-address.")
@click.pass_context
def init(context: click.Context, /, directory: Path, dev: bool, **flags: Any) -> None:
    """Create a configuration, master key and store.

    If DIRECTORY already has a delegation.conf, only the store that it names is created. Nothing is overwritten.

    Example:  moorage delegation init sandbox --dev --password-file password
    """
    from moorage.delegation import bootstrap
    from moorage.delegation.config import load_config
    from moorage.delegation.config_file import CONFIG_NAME

    path = directory / CONFIG_NAME
    if not path.exists():
        config = bootstrap.write_config(directory, _config_options(flags, dev=dev), dev=dev)
    elif dev or any(context.get_parameter_source(name) is ParameterSource.COMMANDLINE for name in flags):
        raise InputError(str(path), "already exists", "Edit it, then run this command without options")
    else:
        config = load_config(path)
    run(bootstrap.create_store(config))
    click.echo(f"Configuration: {path}\nMaster key:    {config.storage.master_key_file} (back it up)")
    if dev and config.spiffe:
        for name in bootstrap.DEV_SERVICES:
            stem = directory / bootstrap.DEV_DIRECTORY / name
            click.echo(f"Trial SVID:    spiffe://{config.spiffe.trust_domain}/service/{name} in {stem}.pem and .key")
    if config.workloads.warning:
        click.echo(f"warning: {config.workloads.warning}", err=True)
    click.echo(f"Next: moorage delegation check --config {path}")


def _config_options(flags: dict[str, Any], *, dev: bool) -> dict[str, dict[str, object]]:
    spiffe_flags = ("trust_domain", "workload_api_socket")
    uses_spiffe = (
        dev or not flags["workload_roles"] or any(flags[name] for name in (*spiffe_flags, "internal_endpoint"))
    )
    required = ["auth_url", "password_file", *(spiffe_flags if uses_spiffe and not dev else ())]
    if missing := [f"--{name.replace('_', '-')}" for name in required if not flags[name]]:
        raise click.UsageError(f"missing {', '.join(missing)}")

    sections: dict[str, dict[str, object]] = {
        "oauth2": {
            "public_endpoint": flags["public_endpoint"] or f"http://{flags['public_address']}",
            "internal_endpoint": flags["internal_endpoint"] or f"https://{flags['internal_address']}",
        },
        "interface_public": {"tcp_address": flags["public_address"]},
        "interface_internal": {"tcp_address": flags["internal_address"]},
        "keystone": {
            "auth_url": flags["auth_url"],
            "username": flags["username"],
            "password_file": flags["password_file"].absolute(),
            "project_name": flags["project_name"],
        },
        "spiffe": {
            "trust_domain": flags["trust_domain"] or "dev.example",
            "workload_api_socket": flags["workload_api_socket"],
        },
    }

    if flags["workload_roles"]:
        sections["workloads"] = {"max_roles": ", ".join(flags["workload_roles"])}
    if not uses_spiffe:
        del sections["spiffe"], sections["interface_internal"], sections["oauth2"]["internal_endpoint"]
    return sections


@click.command()
@config_option
@click.option("--log-level", default="info", help="debug, info, warning or error.")
def serve(config_path: Path, log_level: str) -> None:
    """Run the delegation service.

    Example:  moorage delegation serve --config delegation.conf
    """
    from moorage.delegation import server
    from moorage.delegation.config import load_config
    from moorage.runtime import logs

    logs.configure(level=log_level)
    run(server.run(load_config(config_path)))


@click.command()
@config_option
def check(config_path: Path) -> None:
    """Test the configuration and every dependency.

    Example:  moorage delegation check --config delegation.conf
    """
    from moorage.delegation import server
    from moorage.delegation.config import load_config
    from moorage.runtime import logs

    logs.configure_for_command()
    config = load_config(config_path)
    run(
        server.check(
            config, lambda name: click.echo(f"ok: {name}"), lambda text: click.echo(f"warning: {text}", err=True)
        )
    )


@click.command()
@click.argument("spiffe_id")
@config_option
@click.option("--out", type=click.Path(path_type=Path), help="Write an X.509-SVID to OUT.pem and OUT.key.")
@click.option("--audience", help="Print a JWT-SVID for this token endpoint URL.")
def dev_svid(spiffe_id: str, config_path: Path, out: Path | None, audience: str | None) -> None:
    """Issue an SVID from the CA of `init --dev`.

    Example:  moorage delegation dev-svid spiffe://dev.example/heat --out heat
    """
    from moorage.delegation.bootstrap import DEV_DIRECTORY
    from moorage.delegation.spiffe.dev import DevAuthority
    from moorage.delegation.spiffe.ids import parse_id

    if bool(out) == bool(audience):
        raise click.UsageError("give either --out or --audience")
    try:
        parse_id(spiffe_id)
    except ValueError as error:
        raise InputError("SPIFFE_ID", str(error)) from None
    authority = DevAuthority.load(config_path.parent / DEV_DIRECTORY)
    if out:
        click.echo("\n".join(map(str, authority.x509_svid(spiffe_id, out, hosts=("localhost", "127.0.0.1")))))
    else:
        click.echo(authority.jwt_svid(spiffe_id, audience))
