"""`openstack service grant ...`, `openstack service operation revoke` and `openstack delegatable service list`."""

from __future__ import annotations

import argparse
import uuid
from collections.abc import Iterable, Sequence
from datetime import datetime, timezone
from typing import Any

from keystoneauth1.exceptions import ClientException
from osc_lib.cli.format_columns import ListColumn
from osc_lib.command import command
from osc_lib.exceptions import CommandError

from moorage_auth.transport import Json

from .client import Client

Table = tuple[Sequence[str], Iterable[Any]]


def _client(app: Any) -> Client:
    client: Client = app.client_manager.delegation
    return client


def _is_uuid(text: str) -> bool:
    try:
        uuid.UUID(text)
    except ValueError:
        return False
    return True


def _find_service(client: Client, name_or_id: str) -> str:
    # An ID is never looked up as a name: another service could have chosen it as its display name.
    if _is_uuid(name_or_id):
        return name_or_id
    matches = [service["client_id"] for service in client.services() if service["display_name"] == name_or_id]
    if not matches:
        raise CommandError(f"No service is named '{name_or_id}'. See 'openstack delegatable service list'.")
    if len(matches) > 1:
        raise CommandError(f"Several services are named '{name_or_id}'. Use one of these IDs: {', '.join(matches)}")
    return str(matches[0])


def _expiration(text: str) -> str:
    try:
        moment = datetime.fromisoformat(text.replace("Z", "+00:00"))
    except ValueError:
        raise argparse.ArgumentTypeError("must have the form YYYY-MM-DD or YYYY-MM-DDTHH:MM:SS") from None
    return moment.replace(tzinfo=moment.tzinfo or timezone.utc).isoformat()


def _service_names(client: Client) -> dict[str, str]:
    return {service["client_id"]: service["display_name"] for service in client.services()}


def _fields(grant: Json, service_names: dict[str, str]) -> Json:
    grantee_id = grant["grantee"].get("client_id") or grant["grantee"]["user_id"]
    copied = (
        "description",
        "enabled",
        "disabled_reason",
        "paused_reason",
        "created_at",
        "expires_at",
        "last_redeemed_at",
    )
    return {
        "id": grant["id"],
        "domain_id": grant["domain_id"],
        "grantor_user_id": grant["grantor_user_id"],
        "grantee": service_names.get(grantee_id, grantee_id),
        "grantee_id": grantee_id,
        "grantee_type": grant["grantee"]["type"],
        "project_id": grant["target"]["project_id"],
        "roles": ListColumn([role["name"] for role in grant["roles"]]),
        **{name: grant.get(name) for name in copied},
    }


def _table(columns: Sequence[str], items: Iterable[Json]) -> Table:
    return columns, [[item.get(column.lower().replace(" ", "_")) for column in columns] for item in items]


class CreateGrant(command.ShowOne):
    """Let a service or another user act for you on the current project"""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        grantee = parser.add_mutually_exclusive_group(required=True)
        grantee.add_argument("service", metavar="<service>", nargs="?", help="Service to grant to (display name or ID)")
        grantee.add_argument("--user", metavar="<user-id>", help="Grant to this user instead of a service (ID only)")
        parser.add_argument(
            "--role",
            metavar="<role>",
            action="append",
            default=[],
            help="Role to delegate (name or ID; repeat for several; default: all of yours that the grantee may hold)",
        )
        parser.add_argument(
            "--expiration",
            metavar="<time>",
            type=_expiration,
            help="Expiry as YYYY-MM-DDTHH:MM:SS, in UTC unless it has an offset (default: the service's limit)",
        )
        parser.add_argument("--description", metavar="<text>", help="What the grant is for")
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> Table:
        client = _client(self.app)
        if not (project_id := client.session.get_project_id()):
            raise CommandError("A grant applies to the project you are scoped to. Set --os-project-name.")
        names = _service_names(client)
        grant = client.create_grant(
            grantee_client_id=parsed_args.service and _find_service(client, parsed_args.service),
            grantee_user_id=parsed_args.user,
            project_id=project_id,
            roles=[{"id" if _is_uuid(role) else "name": role} for role in parsed_args.role] or None,
            expires_at=parsed_args.expiration,
            description=parsed_args.description,
        )
        fields = _fields(grant, names)
        return list(fields), list(fields.values())


class ListGrants(command.Lister):
    """List service grants. Enabled is the last known state: roles are checked when a grant is redeemed."""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.add_argument("--service", metavar="<service>", help="Only grants to this service (display name or ID)")
        parser.add_argument("--project", metavar="<project-id>", help="Only grants on this project")
        parser.add_argument("--grantor", metavar="<user-id>", help="Only grants from this user")
        parser.add_argument("--domain", metavar="<domain-id>", help="Only grants from users of this domain")
        parser.add_argument("--received", action="store_true", help="List the grants that other users gave to you")
        state = parser.add_mutually_exclusive_group()
        state.add_argument("--enabled", action="store_const", const="true", help="Only enabled grants")
        state.add_argument(
            "--disabled", dest="enabled", action="store_const", const="false", help="Only disabled grants"
        )
        parser.add_argument("--long", action="store_true", help="List additional fields")
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> Table:
        client = _client(self.app)
        grants = client.grants(
            grantee_client_id=parsed_args.service and _find_service(client, parsed_args.service),
            project_id=parsed_args.project,
            grantor_user_id=parsed_args.grantor,
            domain_id=parsed_args.domain,
            enabled=parsed_args.enabled,
            role="grantee" if parsed_args.received else None,
        )
        columns = ["ID", "Grantee", "Project ID", "Roles", "Enabled", "Expires At"]
        if parsed_args.long:
            columns += ["Grantor User ID", "Description", "Disabled Reason", "Last Redeemed At", "Paused Reason"]
        names = _service_names(client)
        return _table(columns, (_fields(grant, names) for grant in grants))


class ShowGrant(command.ShowOne):
    """Display a service grant"""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.add_argument("grant", metavar="<grant-id>", help="Grant to display")
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> Table:
        client = _client(self.app)
        fields = _fields(client.get_grant(parsed_args.grant), _service_names(client))
        return list(fields), list(fields.values())


class DeleteGrant(command.Command):
    """Revoke service grants"""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.add_argument("grants", metavar="<grant-id>", nargs="+", help="Grants to delete")
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> None:
        failures = []
        for grant_id in parsed_args.grants:
            try:
                _client(self.app).delete_grant(grant_id)
            except ClientException as error:
                failures.append(f"{grant_id}: {error}")
        if failures:
            summary = f"Failed to delete {len(failures)} of {len(parsed_args.grants)} grants."
            raise CommandError("\n".join([summary, *failures]))


class RevokeOperations(command.Command):
    """End the operations that a service continues on your behalf. Grants are not affected."""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        target = parser.add_mutually_exclusive_group(required=True)
        target.add_argument(
            "service", metavar="<service>", nargs="?", help="End all operations of this service (display name or ID)"
        )
        target.add_argument(
            "--audit-id", metavar="<id>", help="End only those that the token with this audit ID started"
        )
        parser.add_argument(
            "--user",
            metavar="<user-id>",
            help="End this user's operations. Required for administrators; another user's need a system-scoped login",
        )
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> None:
        client = _client(self.app)
        client.revoke_operations(
            client_id=parsed_args.service and _find_service(client, parsed_args.service),
            root_jti=parsed_args.audit_id,
            user_id=parsed_args.user,
        )


class ListServices(command.Lister):
    """List the services that you can delegate to"""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.add_argument("--long", action="store_true", help="List all limits")
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> Table:
        columns = ["Client ID", "Display Name", "Max Grant Lifetime"]
        if parsed_args.long:
            columns += ["Max Role IDs", "Max Grants Per Project", "Max Operation Lifetime"]
        return _table(columns, _client(self.app).services())
