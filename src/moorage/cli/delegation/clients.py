"""`moorage delegation client`."""

from operator import itemgetter
from typing import TYPE_CHECKING, Any

import click

from moorage.cli.options import output_option, stacked
from moorage.core.meta import JsonObject

from .options import domain_option, given, print_record, print_records, seconds, with_cloud

if TYPE_CHECKING:
    from moorage.delegation.admin.cloud import Cloud

_settings = stacked(
    click.option("--spiffe-id", "spiffe_ids", multiple=True, help="SPIFFE ID, which may end in /*. Repeatable."),
    click.option("--service-type", "service_types", multiple=True, help="Audience that it introspects. Repeatable."),
    click.option("--enable/--disable", "enabled", default=None, help="Whether the client may authenticate."),
    click.option("--display-name", help="Name that users see. Defaults to NAME at creation."),
    click.option("--service-grants/--no-service-grants", default=None, help="Whether it may redeem grants."),
    click.option("--on-behalf-of/--no-on-behalf-of", default=None, help="Whether it may exchange users' tokens."),
    click.option("--cross-domain/--no-cross-domain", default=None, help="Whether it serves users of all domains."),
    click.option(
        "--max-role",
        "max_role_ids",
        multiple=True,
        help="Replaces the whole role ceiling. Repeat it for every role, implied ones too. A client without a ceiling"
        " may hold all roles but admin and service.",
    ),
    click.option("--max-grant-lifetime", callback=seconds, help="Longest lifetime of a grant, such as 8760h."),
    click.option("--max-operation-lifetime", callback=seconds, help="Longest on-behalf-of operation, such as 6h."),
    click.option("--max-grants-per-project", type=int, help="Enabled grants allowed per project."),
    click.option("--rate-burst", type=int, help="Token requests allowed at once, per node."),
    click.option("--rate-per-minute", type=int, help="Sustained token requests per minute, per node."),
)
_UNSET: dict[str, JsonObject] = {
    "max-role": {"max_role_ids": []},
    "max-grant-lifetime": {"max_grant_lifetime": None},
    "max-grants-per-project": {"max_grants_per_project": None},
}


def _body(settings: dict[str, Any]) -> JsonObject:
    body = given({name: settings.pop(name) for name in ("spiffe_ids", "service_types", "enabled")})
    rate = given({"burst": settings.pop("rate_burst"), "per_minute": settings.pop("rate_per_minute")})
    if delegation := given(settings | {"token_rate_limit": rate or None}):
        body["delegation"] = delegation
    return body


@click.group()
def client() -> None:
    """Manage registered services (system administrators)."""


@client.command()
@click.argument("name")
@click.option("--jwt", is_flag=True, help="Authenticate by JWT-SVID instead of X.509-SVID. Cannot be changed.")
@_settings
@domain_option
@output_option
@with_cloud
def create(cloud: Cloud, name: str, jwt: bool, domain: str, output: str, **settings: Any) -> None:
    """Register a service.

    \b
    Example:  moorage delegation client create heat --service-grants --spiffe-id spiffe://cloud.example/heat
    """
    body = _body(settings)
    body.update(provider_id=name, token_endpoint_auth_method="private_key_jwt" if jwt else "tls_client_auth")
    body.get("delegation", {}).setdefault("display_name", name)
    created = cloud.request("POST", "oauth2", cloud.find_domain(domain), "clients", body={"oauth2_client": body})
    print_record(created["oauth2_client"], output)


@client.command()
@click.argument("name")
@_settings
@click.option("--add-max-role", "add", multiple=True, help="Role to add to the ceiling. Repeatable.")
@click.option("--remove-max-role", "remove", multiple=True, help="Role to remove from the ceiling. Repeatable.")
@click.option("--unset", multiple=True, type=click.Choice(list(_UNSET)), help="Remove a limit. Repeatable.")
@domain_option
@output_option
@with_cloud
def update(
    cloud: Cloud,
    name: str,
    add: tuple[str, ...],
    remove: tuple[str, ...],
    unset: tuple[str, ...],
    domain: str,
    output: str,
    **settings: Any,
) -> None:
    """Change a service.

    --max-role, --spiffe-id and --service-type replace their whole list. A grant with no role within the ceiling is
    paused until the ceiling is raised.

    Example:  moorage delegation client update heat --add-max-role load-balancer_member
    """
    from moorage.delegation.admin import ceiling

    if (add or remove) and (settings["max_role_ids"] or "max-role" in unset):
        raise click.UsageError("--add-max-role and --remove-max-role edit the ceiling; do not also replace or unset it")
    path = cloud.client_path(domain, name)
    edits_ceiling = bool(add or remove or settings["max_role_ids"])
    old = ceiling.ceiling_of(cloud.request("GET", *path)["oauth2_client"]) if edits_ceiling else []
    names = ceiling.role_names(cloud) if edits_ceiling else {}
    if add or remove:
        settings["max_role_ids"] = ceiling.edit_ceiling(old, add, remove, names)
    body = _body(settings)
    for limit in unset:
        body["delegation"] = _UNSET[limit] | body.get("delegation", {})
    updated = cloud.request("PUT", *path, body={"oauth2_client": body})["oauth2_client"]
    print_record(updated, output)
    if edits_ceiling and (narrowing := ceiling.describe_narrowing(old, ceiling.ceiling_of(updated), names)):
        click.echo(f"warning: {narrowing}. Grants left with no role are paused; --add-max-role resumes them", err=True)


@client.command("list")
@domain_option
@output_option
@with_cloud
def list_clients(cloud: Cloud, domain: str, output: str) -> None:
    """List a domain's services.

    Example:  moorage delegation client list
    """
    fields = {"NAME": "provider_id", "CLIENT ID": "client_id", "ENABLED": "enabled", "SPIFFE IDS": "spiffe_ids"}
    clients = cloud.collect("oauth2_clients", "oauth2", cloud.find_domain(domain), "clients")
    print_records(clients, output, {title: itemgetter(field) for title, field in fields.items()})


@client.command()
@click.argument("name")
@domain_option
@output_option
@with_cloud
def show(cloud: Cloud, name: str, domain: str, output: str) -> None:
    """Show a service.

    Example:  moorage delegation client show heat
    """
    print_record(cloud.request("GET", *cloud.client_path(domain, name))["oauth2_client"], output)


@client.command()
@click.argument("name")
@click.option("--yes", is_flag=True, help="Confirm that all grants to this service are disabled permanently.")
@domain_option
@with_cloud
def delete(cloud: Cloud, name: str, yes: bool, domain: str) -> None:
    """Delete a service and disable its grants.

    Example:  moorage delegation client delete heat --yes
    """
    if not yes:
        raise click.UsageError("this disables its grants permanently; add --yes, or use `update --disable` to pause it")
    cloud.request("DELETE", *cloud.client_path(domain, name))
