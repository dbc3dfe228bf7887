"""`moorage delegation key`."""

from operator import itemgetter
from typing import TYPE_CHECKING, Any

import click

from moorage.cli.options import output_option

from .options import domain_option, given, print_record, print_records, with_cloud

if TYPE_CHECKING:
    from moorage.delegation.admin.cloud import Cloud


@click.group()
def key() -> None:
    """Manage signing keys (system administrators)."""


@key.command("list")
@domain_option
@output_option
@with_cloud
def list_keys(cloud: Cloud, domain: str, output: str) -> None:
    """List the published keys: current, next and retiring.

    Example:  moorage delegation key list
    """
    keys = cloud.request("GET", "oauth2", cloud.find_domain(domain), "jwks")["keys"]
    print_records(keys, output, {"KEY ID": itemgetter("kid"), "ALGORITHM": itemgetter("alg")})


@key.command()
@domain_option
@output_option
@with_cloud
def ensure(cloud: Cloud, domain: str, output: str) -> None:
    """Create a domain's key if it has none, and show its state.

    Example:  moorage delegation key ensure --domain DOMAIN_ID
    """
    print_record(
        cloud.request("POST", "oauth2", cloud.find_domain(domain), "ensure-signing-key")["signing_key"], output
    )


@key.command()
@click.option("--emergency", is_flag=True, help="Replace all keys once a second administrator confirms.")
@click.option(
    "--withdraw-previous/--keep-previous",
    default=None,
    help="With --emergency: whether to invalidate every token of the old keys. Default: yes, without --revoke-jti.",
)
@click.option("--revoke-jti", "revoke_jtis", multiple=True, help="With --emergency: a token ID to revoke. Repeatable.")
@domain_option
@output_option
@with_cloud
def rotate(cloud: Cloud, domain: str, output: str, **body: Any) -> None:
    """Switch to the next key, or stage an emergency rotation.

    Example:  moorage delegation key rotate
    """
    domain = cloud.find_domain(domain)
    status = cloud.request("POST", "oauth2", domain, "rotate-signing-key", body=given(body))["signing_key"]
    print_record(status, output)
    if body["emergency"]:
        command = f"moorage delegation key confirm {status['emergency']['rotation_id']} --domain {domain}"
        click.echo(f"Not rotated yet. Another administrator must run this within 15 minutes:\n  {command}", err=True)


@key.command()
@click.argument("rotation_id")
@domain_option
@output_option
@with_cloud
def confirm(cloud: Cloud, rotation_id: str, domain: str, output: str) -> None:
    """Confirm another administrator's emergency rotation.

    Example:  moorage delegation key confirm ROTATION_ID
    """
    response = cloud.request(
        "POST", "oauth2", cloud.find_domain(domain), "confirm-rotate-signing-key", body={"rotation_id": rotation_id}
    )
    print_record(response["signing_key"], output)
