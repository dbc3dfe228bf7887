"""`moorage delegation grant`."""

from collections.abc import Callable, Sequence
from contextlib import suppress
from datetime import UTC, datetime, timedelta
from operator import itemgetter
from typing import TYPE_CHECKING, Any, Final

import click

from moorage.cli.options import output_option, stacked
from moorage.cli.output import confirm, print_note, print_stderr, print_warning
from moorage.console import progress
from moorage.core.errors import MoorageError, RefusedError
from moorage.core.meta import JsonObject

from .options import given, names_option, print_record, print_records, seconds, with_cloud

if TYPE_CHECKING:
    from moorage.delegation.admin.cloud import Cloud


_INCOMPLETE: Final = "your login might not see every grant that matches"
_COMPLETE_IT: Final = (
    "Log in with system scope. To search one project, log in to it as a manager, and name it with --project"
)
_filter_options = stacked(
    click.option("--grantor", "grantor_user_id", help="Only grants from this user: an ID, NAME or NAME@DOMAIN."),
    click.option("--user", "user_id", help="Only grants from or to this user: an ID, NAME or NAME@DOMAIN."),
    click.option("--project", "project_id", help="Only grants on this project: an ID, NAME or NAME@DOMAIN."),
    click.option(
        "--client", "--service", "grantee_client_id", help="Only grants to the service with this name or client ID."
    ),
    click.option("--workload", help="Only grants to this workload: NAME or PROJECT/NAME."),
    click.option("--issuer", help="Only grants to workloads of this issuer: a listed name or a URL."),
    click.option("--key-id", help="Only grants to workloads that carry a key with this ID."),
)


def _state(item: JsonObject) -> str:
    paused = item["paused_reason"]
    return item["disabled_reason"] or (f"paused: {paused}" if paused else "enabled")


def _grantee(grantee: JsonObject, names: dict[str, str], user_name: Callable[[str], str]) -> str:
    """Name a service if the caller may see it, and otherwise give the ID."""
    if grantee["type"] == "workload":
        return f"workload {grantee['name']}"
    return str(names.get(grantee.get("client_id", "")) or grantee.get("client_id") or user_name(grantee["user_id"]))


def _list_query(cloud: Cloud, filters: JsonObject, received: bool) -> JsonObject:
    visible = {"role": "grantee"} if received else {}
    lookup = cloud.lookup(visible)
    query = filters | visible

    if "grantor_user_id" in query:
        query["grantor_user_id"] = lookup.for_filter(lookup.user, "--grantor", query["grantor_user_id"])
    if "user_id" in query:
        query["user_id"] = lookup.for_filter(lookup.user, "--user", query["user_id"])
    if "grantee_client_id" in query:
        query["grantee_client_id"] = lookup.for_filter(lookup.service, "--client", query["grantee_client_id"])

    if "workload" in query:
        query["project_id"], query["workload"] = lookup.workload(query["workload"], query.get("project_id"), None)
        lookup.check_workload(query["project_id"], query["workload"])
    elif "project_id" in query:
        query["project_id"] = lookup.for_filter(lookup.project, "--project", query["project_id"])

    for warning in lookup.warnings:
        print_warning(warning)
    return given(query)


def _parse_expiration(_context: click.Context, _option: click.Parameter, text: str | None) -> datetime | None:
    if text is None:
        return None

    try:
        time = datetime.fromisoformat(text)
    except ValueError:
        raise click.BadParameter("must be a time such as 2030-03-04T09:00. For a lifetime, use --expires-in") from None
    return time.replace(tzinfo=time.tzinfo or UTC)


def _refuse_workload(_context: click.Context, _option: click.Parameter, name: str | None) -> None:
    if name is not None:
        raise click.UsageError("To grant to a workload, use `openstack service grant create --workload`")


@click.group()
def grant() -> None:
    """Create, inspect and revoke grants."""


@grant.command()
@click.argument("grantee")
@click.option("--user", "is_user", is_flag=True, help="GRANTEE is the name or ID of a user.")
@click.option("--role", "roles", multiple=True, help="Name or ID of a role. Repeatable. Default: all allowed.")
@click.option(
    "--service", "services", metavar="TYPE", multiple=True, help="Limit it to this type of the catalog. Repeatable."
)
@click.option("--expires-in", callback=seconds, help="Lifetime, such as 720h.")
@click.option(
    "--expiration", metavar="TIME", callback=_parse_expiration, help="Expiry, in UTC unless it has an offset."
)
@click.option("--workload", hidden=True, expose_value=False, callback=_refuse_workload)
@click.option("--description", help="Purpose of the grant.")
@output_option
@with_cloud
def create(
    cloud: Cloud,
    grantee: str,
    is_user: bool,
    roles: tuple[str, ...],
    expires_in: int | None,
    expiration: datetime | None,
    description: str | None,
    output: str,
    services: tuple[str, ...],
) -> None:
    """Grant roles on your current project.

    GRANTEE is the client ID or display name of a service. To grant to a workload, use
    `openstack service grant create --workload`.

    Example:  moorage delegation grant create heat --role member
    """
    from moorage.delegation.admin.lookup import looks_like_id

    if expires_in is not None:
        if expiration:
            raise click.UsageError("Give either --expires-in or --expiration")
        expiration = datetime.now(UTC) + timedelta(seconds=expires_in)

    body = {
        "project_id": cloud.project_id(),
        "grantee_user_id": cloud.lookup().user("GRANTEE", grantee) if is_user else None,
        "grantee_client_id": None if is_user else cloud.find_service(grantee)["client_id"],
        "roles": tuple({"id" if looks_like_id(role) else "name": role} for role in roles),
        "services": services,
        "expires_at": expiration.isoformat() if expiration else None,
        "description": description,
    }
    created = cloud.request("POST", "service-grants", body={"service_grant": given(body)})["service_grant"]

    print_record(created, output)
    if notice := created.get("notice"):
        print_warning(notice)


@grant.command("list")
@_filter_options
@click.option("--enabled/--disabled", default=None, help="Only grants in this state.")
@click.option("--received", is_flag=True, help="Grants that other users gave to you.")
@names_option
@output_option
@with_cloud
def list_grants(cloud: Cloud, received: bool, names: bool, output: str, **filters: Any) -> None:
    """List your grants and those that you administer.

    Example:  moorage delegation grant list --disabled
    """
    from moorage.delegation.admin.names import KeystoneNames

    query = _list_query(cloud, given(filters), received)
    grants, is_complete = cloud.search_grants(query)
    services = cloud.collect("delegatable_services", "delegatable-services") if grants and output != "json" else []
    keystone = KeystoneNames(cloud if names else None, print_warning)
    service_names = {service["client_id"]: service["display_name"] for service in services}
    if not is_complete and query.keys() - {"enabled"}:
        print_warning(f"{_INCOMPLETE}. {_COMPLETE_IT}")
    elif not (grants or is_complete):
        click.echo("note: only credentials with system scope list the grants of other projects and domains", err=True)

    def grantor(item: JsonObject) -> str:
        return keystone.user(item["grantor_user_id"], (item.get("grantor_name"), item["domain_id"]))

    def project(item: JsonObject) -> str:
        return keystone.project(item["target"]["project_id"], (item.get("project_name"), item["project_domain_id"]))

    limits = {"SERVICES": lambda item: item.get("services", "all")}
    print_records(
        grants,
        output,
        {
            "ID": itemgetter("id"),
            "GRANTOR": grantor,
            "GRANTEE": lambda item: _grantee(item["grantee"], service_names, keystone.user),
            "PROJECT": project,
            "ROLES": itemgetter("roles"),
            **(limits if any("services" in item for item in grants) else {}),
            "STATE": _state,
            "LAST REDEEMED": itemgetter("last_redeemed_at"),
            "DESCRIPTION": itemgetter("description"),
        },
    )


@grant.command()
@click.argument("grant_id")
@output_option
@with_cloud
def show(cloud: Cloud, grant_id: str, output: str) -> None:
    """Show a grant.

    Example:  moorage delegation grant show GRANT_ID
    """
    print_record(cloud.request("GET", "service-grants", grant_id)["service_grant"], output)


@grant.command()
@click.argument("grant_id", required=False)
@_filter_options
@click.option("--yes", is_flag=True, help="Revoke what a search finds without asking.")
@with_cloud
def delete(cloud: Cloud, grant_id: str | None, yes: bool, **filters: Any) -> None:
    """Revoke a grant, or all grants that match the options.

    A search shows its matches and asks first. It is refused unless you can see every grant that could match. After a
    failure it continues, and ends with the grants that remain.

    Example:  moorage delegation grant delete GRANT_ID
    """
    search = given(filters)
    if bool(search) == (grant_id is not None):
        raise click.UsageError("Give either GRANT_ID or a search such as --user")

    if grant_id is None:
        _delete_matches(cloud, _list_query(cloud, search, received=False), is_confirmed=yes)
    else:
        _delete_grant(cloud, grant_id)


def _delete_matches(cloud: Cloud, query: JsonObject, *, is_confirmed: bool) -> None:
    grants, is_complete = cloud.search_grants(query)
    if not is_complete:
        raise RefusedError(f"nothing was revoked, because {_INCOMPLETE}", _COMPLETE_IT)

    for item in grants:
        grantor = item.get("grantor_name") or item["grantor_user_id"]
        grantee = item.get("grantee_name") or _grantee(item["grantee"], {}, str)
        project = item.get("project_name") or item["target"]["project_id"]
        print_stderr(f"{item['id']}: from {grantor} to {grantee} on project {project}")
    click.echo(f"grants that match: {len(grants)}", err=True)

    if grants and not is_confirmed:
        confirm("Revoke them?", fix="Pass --yes")
    _delete_listed(cloud, grants)


def _delete_listed(cloud: Cloud, grants: Sequence[JsonObject]) -> None:
    from moorage.delegation.admin.cloud import bulk_requests
    from moorage.openstack.clouds.responses import Absent

    revoked = []
    with bulk_requests("grants were not revoked", "revoking grants") as batch:
        for item in batch.each(grants, itemgetter("id")):
            with batch.attempt():
                with suppress(Absent):  # it was visible, so it has been deleted since
                    cloud.request("DELETE", "service-grants", item["id"])

                revoked.append(item)
                if not progress.is_shown():
                    click.echo(f"revoked grant {item['id']}", err=True)

        if progress.is_shown():
            click.echo(f"grants revoked: {len(revoked)}", err=True)
        _report_workloads(cloud, revoked)


def _delete_grant(cloud: Cloud, grant_id: str) -> None:
    deleted = cloud.request("GET", "service-grants", grant_id)["service_grant"]
    cloud.request("DELETE", "service-grants", grant_id)

    click.echo(f"revoked grant {grant_id}", err=True)
    _report_workloads(cloud, [deleted])


def _report_workloads(cloud: Cloud, revoked: Sequence[JsonObject]) -> None:
    """Name the other grants of each workload, which keeps its access until the last one is revoked."""
    from keystoneauth1.exceptions import ClientException

    to_workloads = [item for item in revoked if item["grantee"]["type"] == "workload"]
    for project_id, name in sorted({(item["target"]["project_id"], item["grantee"]["name"]) for item in to_workloads}):
        query = {"project_id": project_id, "workload": name, "enabled": True}
        try:
            remaining = [item["id"] for item in cloud.collect("service_grants", "service-grants", query=query)]
        except (ClientException, MoorageError) as error:
            print_warning(f"the workload {name} and those after it may have other grants. Listing them failed: {error}")
            return

        print_note(f"enabled grants that the workload {name} still has: {', '.join(remaining) or 'none'}")
