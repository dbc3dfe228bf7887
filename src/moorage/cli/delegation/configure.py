"""`moorage delegation configure`."""

from pathlib import Path
from typing import Any, Literal

import click

from moorage.cli import completers
from moorage.cli.options import output_option
from moorage.cli.output import print_json

from .options import config_option


@click.command()
@click.argument("service", help="Name of an OpenStack service, such as heat, aodh, mistral, glance, cinder or nova.")
@click.option(
    "--route",
    type=click.Choice(["filter", "facade"]),
    default="filter",
    help="How the service accepts delegated tokens. A service that cannot use the filter gets the facade.",
)
@click.option("--service-type", help="The service's type in the catalog. Default: its official type and aliases.")
@click.option("--spiffe-id", help="The service's SPIFFE ID. Default: spiffe://TRUST_DOMAIN/service/SERVICE.")
@click.option(
    "--svid-cert",
    default="/run/svid/svid.pem",
    help="Path of the X.509-SVID on the service's hosts.",
    shell_complete=completers.paths,
)
@click.option(
    "--svid-key", default="/run/svid/svid.key", help="Path of its private key.", shell_complete=completers.paths
)
@click.option(
    "--bundle", default="/run/svid/bundle.pem", help="Path of the trust bundle.", shell_complete=completers.paths
)
@click.option("--workload-api-socket", help="Workload API address, for a service that can use it instead of files.")
@config_option
@output_option
def configure(
    service: str,
    spiffe_id: str | None,
    config_path: Path,
    output: str,
    route: Literal["filter", "facade"],
    service_type: str | None,
    **source: Any,
) -> None:
    """Print the configuration for an OpenStack service.

    The output has snippets for its files and its registration command. Nothing is changed. For the facade, each run
    generates a new cache secret, so keep the output private.

    Example:  moorage delegation configure heat --config delegation.conf
    """
    from moorage.delegation.admin.snippets import Svid, snippets
    from moorage.delegation.config import load_config

    config = load_config(config_path)
    service = service.lower()
    trust_domain = config.spiffe.trust_domain if config.spiffe else "unused.invalid"
    svid = Svid(spiffe_id or f"spiffe://{trust_domain}/service/{service}", **source)
    found = snippets(service, config, svid, route, service_type)
    if output == "json":
        print_json([snippet._asdict() for snippet in found])
    else:
        click.echo("\n".join(f"# {item.target}: {item.description}\n{item.text}" for item in found), nl=False)
