"""`openstack service grant ...`, `openstack service operation revoke` and `openstack delegatable service list`."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, nullcontext, suppress
from datetime import datetime, timezone
from functools import partial
from typing import Any

from keystoneauth1.exceptions import BadRequest, ClientException, Forbidden
from osc_lib.cli.format_columns import DictColumn, ListColumn
from osc_lib.command import command
from osc_lib.exceptions import CommandError

from moorage_auth.transport import Json

from . import workload_advice
from .batch import Batch
from .client import Client, Search, Workload
from .findings import printable
from .grant_filters import INCOMPLETE, add_filter_options, grant_filters, is_search
from .lookup import Unresolved, looks_like_id
from .progress import counted
from .responses import Absent
from .workload_options import add_workload_options, missing_service_account, workload_grantee

Table = tuple[Sequence[str], Iterable[Any]]
_WORKLOAD_GRANT_PREFIX = "wl-"


def _client(app: Any) -> Client:
    client: Client = app.client_manager.delegation
    return client


@contextmanager
def _resolving_names() -> Iterator[None]:
    try:
        yield
    except Unresolved as error:
        raise CommandError(str(error)) from None


@_resolving_names()
def _find_service(client: Client, text: str | None) -> str | None:
    """Resolve a service's name to its ID.

    An ID is returned unchanged for the API to check, because it may be that of a disabled service.
    """
    return text if text is None or looks_like_id(text) else client.lookup().service("<service>", text)


@_resolving_names()
def _find_user(client: Client, text: str | None) -> str | None:
    return None if text is None else client.lookup().user("--user", text)


@_resolving_names()
def _search(app: Any, arguments: argparse.Namespace) -> Search:
    client = _client(app)
    found = client.search_grants(grant_filters(client, arguments, app.stderr))

    if not found.grants and arguments.key_id is not None:
        app.stderr.write("Warning: --key-id: grants to a listed issuer carry no keys. Find those with --issuer.\n")
    return found


def _expiration(text: str) -> str:
    try:
        moment = datetime.fromisoformat(text.replace("Z", "+00:00"))
    except ValueError:
        raise argparse.ArgumentTypeError("must have the form YYYY-MM-DD or YYYY-MM-DDTHH:MM:SS") from None
    return moment.replace(tzinfo=moment.tzinfo or timezone.utc).isoformat()


def _service_names(client: Client) -> dict[str, str]:
    return {service["client_id"]: service["display_name"] for service in client.services()}


def _fields(grant: Json, service_names: dict[str, str]) -> Json:
    if workload := Workload.of(grant):
        grantee_id = "/".join(workload)
        grantee_name = workload.name
    else:
        grantee_id = grant["grantee"].get("client_id") or grant["grantee"].get("user_id")
        grantee_name = service_names.get(grantee_id, grantee_id)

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
        "grantee": grantee_name,
        "grantee_id": grantee_id,
        "grantee_type": grant["grantee"]["type"],
        "project_id": grant["target"]["project_id"],
        "roles": ListColumn([role["name"] for role in grant["roles"]]),
        **({"services": ListColumn(grant["services"])} if "services" in grant else {}),
        **{name: grant.get(name) for name in copied},
        **(_workload_fields(grant, workload) if workload else {}),
        **({"membership_expires_at": grant["membership_expires_at"]} if "membership_expires_at" in grant else {}),
    }


def _key_ids(grant: Json) -> list[str]:
    return [key["kid"] for key in grant["grantee"].get("keys", ())]


def _workload_fields(grant: Json, workload: Workload) -> Json:
    grantee = grant["grantee"]
    url = grant["links"]["workload"]
    return {
        "issuer": grantee["issuer"],
        "subject": grantee["subject"],
        "claims": DictColumn(grantee["claims"]),
        "key_ids": ListColumn(_key_ids(grant)),
        "workload_url": url,
        "auth_url": url.rpartition("/v4/workloads/")[0] + "/v3",
        "application_credential_id": f"workload.{workload.project_id}.{workload.name}",
    }


def _table(columns: Sequence[str], items: Iterable[Json]) -> Table:
    return columns, [[item.get(column.lower().replace(" ", "_")) for column in columns] for item in items]


class CreateGrant(command.ShowOne):
    """Let a service, a workload or another user act for you on the current project"""

    _settings = ""
    _grant: Json | None = None

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        grantee = parser.add_mutually_exclusive_group(required=True)
        grantee.add_argument("service", metavar="<service>", nargs="?", help="Service to grant to (display name or ID)")
        grantee.add_argument("--user", metavar="<user>", help="Grant to this user instead of a service (name or ID)")
        grantee.add_argument(
            "--workload", metavar="<name>", help="Grant to a cluster's service account or a CI job, under this name"
        )
        parser.add_argument(
            "--role",
            metavar="<role>",
            action="append",
            default=[],
            help="Role to delegate (name or ID; repeat for several; default: all of yours that the grantee may hold,"
            " within those of a workload's older grant)",
        )
        parser.add_argument(
            "--service",
            dest="services",
            metavar="<type>",
            action="append",
            help="Limit the grant to this type of the catalog, such as compute (repeat for several; default: the limit"
            " of a workload's older grant, or all services)",
        )
        parser.add_argument(
            "--expiration",
            metavar="<time>",
            type=_expiration,
            help="Expiry as YYYY-MM-DDTHH:MM:SS, in UTC unless it has an offset (default: the service's limit)",
        )
        parser.add_argument("--description", metavar="<text>", help="What the grant is for")
        add_workload_options(parser)
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> Table:
        client = _client(self.app)
        if not (project_id := client.session.get_project_id()):
            raise CommandError("A grant applies to the project you are scoped to. Set --os-project-name.")

        workload = workload_grantee(parsed_args)
        names = _service_names(client)
        try:
            grant = client.create_grant(
                grantee_client_id=_find_service(client, parsed_args.service),
                grantee_user_id=_find_user(client, parsed_args.user),
                grantee_workload=workload,
                project_id=project_id,
                roles=[{"id" if looks_like_id(role) else "name": role} for role in parsed_args.role] or None,
                services=getattr(parsed_args, "services", None),
                expires_at=parsed_args.expiration,
                description=parsed_args.description,
            )
        except BadRequest as error:
            if workload and (advice := workload_advice.after_refusal(str(error), workload)):
                raise CommandError(f"{error}\n{advice}") from None
            raise

        if notice := grant.get("notice"):
            self.app.stderr.write(f"Warning: {notice}.\n")

        fields = _fields(grant, names)
        if workload:
            self.app.stderr.write(workload_advice.rotating_keys(workload))
            self.app.stderr.write(missing_service_account(parsed_args))
            self._settings = workload_advice.settings(fields, workload)
            self._grant = grant
        return list(fields), list(fields.values())

    def run(self, parsed_args: argparse.Namespace) -> int:
        status = super().run(parsed_args)

        # Standard output holds only the chosen format, so that scripts can parse it.
        if self._settings:
            self.app.stdout.flush()
            self.app.stderr.write(f"\n{self._settings}")

        # This request comes last, so that its failure cannot hide the new grant.
        if self._grant and (workload := Workload.of(self._grant)):
            older = [item for item in _client(self.app).enabled_grants(workload) if item["id"] != self._grant["id"]]
            self.app.stderr.write(workload_advice.older_grants(older, self._grant))
        return status


class ListGrants(command.Lister):
    """List service grants. Enabled is the last known state: roles are checked when a grant is redeemed."""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.add_argument(
            "--workload", metavar="<name>", help="Only grants to this workload of the current project, or of --project"
        )
        parser.add_argument("--project", metavar="<project>", help="Only grants on this project (name or ID)")
        add_filter_options(parser)
        parser.add_argument("--received", action="store_true", help="List the grants that other users gave to you")
        state = parser.add_mutually_exclusive_group()
        state.add_argument("--enabled", action="store_const", const="true", help="Only enabled grants")
        state.add_argument(
            "--disabled", dest="enabled", action="store_const", const="false", help="Only disabled grants"
        )
        parser.add_argument("--long", action="store_true", help="List additional fields")
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> Table:
        found = _search(self.app, parsed_args)
        if is_search(parsed_args) and not found.is_complete:
            self.app.stderr.write(f"Warning: {INCOMPLETE}.\n")

        names = _service_names(_client(self.app))
        rows = [_fields(grant, names) | _summary(grant) for grant in found.grants]
        columns = _list_columns(parsed_args, has_limits=any("services" in row for row in rows))
        return _table(columns, ({"services": ListColumn(["all"])} | row for row in rows))


def _summary(grant: Json) -> Json:
    if not grant["enabled"]:
        status = f"disabled ({grant['disabled_reason']})"
    elif grant.get("paused_reason"):
        status = f"paused ({grant['paused_reason']})"
    else:
        status = "enabled"

    return {"grantor": printable(grant.get("grantor_name") or grant["grantor_user_id"]), "status": status}


def _list_columns(arguments: argparse.Namespace, *, has_limits: bool) -> list[str]:
    # Scripts choose a format or columns, and rely on the full set.
    is_default_table = arguments.formatter == "table" and not (arguments.columns or arguments.sort_columns)
    limits = ["Services"] if is_default_table and has_limits else []
    if arguments.workload and is_default_table and not arguments.long:
        return ["ID", "Grantor", "Roles", *limits, "Status", "Created At"]

    columns = ["ID", "Grantee", "Project ID", "Roles", *limits, "Enabled", "Expires At"]
    if arguments.long:
        columns += ["Grantor User ID", "Description", "Disabled Reason", "Last Redeemed At", "Paused Reason"]
        columns += ["Grantee Type", "Issuer", "Subject"]
    elif arguments.workload:
        columns += ["Grantor User ID", "Paused Reason", "Issuer", "Subject"]
    if arguments.workload:
        columns += ["Claims", "Key IDs", "Created At"]

    requested = {name.lower() for name in (*arguments.columns, *arguments.sort_columns)}
    return columns + [name for name in ("Grantor", "Status", "Services") if name.lower() in requested]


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


def _parties(grant: Json) -> str:
    grantor = grant.get("grantor_name") or grant["grantor_user_id"]
    grantee = grant.get("grantee_name") or _fields(grant, {})["grantee"]
    project = grant.get("project_name") or grant["target"]["project_id"]
    return printable(f"{grant['id']}: from {grantor} to {grantee} on project {project}")


def _failures(batch: Batch) -> str:
    summary = f"Failed to delete {len(batch.remaining)} of {batch.total} grants."
    return "\n".join([summary, *map(printable, batch.lines())])


class DeleteGrant(command.Command):
    """Revoke service grants"""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        target = parser.add_mutually_exclusive_group()
        target.add_argument("grants", metavar="<grant-id>", nargs="*", default=[], help="Grants to delete")
        target.add_argument(
            "--workload",
            metavar="<name>",
            help="Delete all grants of this workload. Those of other current members need the manager or admin role",
        )
        parser.add_argument(
            "--project",
            metavar="<project>",
            help="The project of the workload or the search (name or ID; default for a workload: the current project)",
        )
        add_filter_options(parser)
        parser.add_argument("--yes", action="store_true", help="Delete what a search finds without asking")
        self._usage_error = parser.error
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> None:
        if is_search(parsed_args):
            self._delete_matches(parsed_args)
        elif parsed_args.workload is not None:
            self._delete_workload(parsed_args.workload, parsed_args.project)
        elif parsed_args.project is not None:
            raise CommandError("--project: applies only to a workload. Use --workload, or leave it out.")
        elif parsed_args.grants:
            self._delete_grants(parsed_args.grants)
        else:
            self._usage_error("give a <grant-id>, --workload, or a search such as --user")

    def _delete_matches(self, arguments: argparse.Namespace) -> None:
        if arguments.grants:
            raise CommandError("<grant-id>: cannot be combined with a search. Give one of them.")

        found = _search(self.app, arguments)
        if not found.is_complete:
            raise CommandError(f"Nothing was deleted, because {INCOMPLETE}.")

        self.app.stderr.writelines(f"{_parties(grant)}\n" for grant in found.grants)
        self.app.stderr.write(f"Grants that match: {len(found.grants)}\n")

        if found.grants and not arguments.yes:
            self._confirm()
        self._delete_grants([grant["id"] for grant in found.grants], listed=found.grants)
        self.app.stderr.write(f"Grants deleted: {len(found.grants)}\n")

    def _confirm(self) -> None:
        if not sys.stdin.isatty():
            raise CommandError("--yes: is required without a terminal, so nothing was deleted.")

        self.app.stderr.write("Delete them? [y/N] ")
        self.app.stderr.flush()
        if sys.stdin.readline().strip().lower() not in ("y", "yes"):
            raise CommandError("Not confirmed, so nothing was deleted.")

    def _delete_workload(self, workload: str, project: str | None) -> None:
        client = _client(self.app)
        with _resolving_names():
            project_id, name = client.lookup(grants={}).workload(workload, project, client.session.get_project_id())
        if not project_id:
            raise CommandError("--workload: a name applies within one project. Set --project.")

        try:
            client.delete_workload(Workload(project_id, name))
        except Absent:
            raise CommandError(
                f"--workload: you can see no grant of '{name}' on project {project_id}."
                " See 'openstack service grant list'."
            ) from None
        except Forbidden as error:
            raise CommandError(
                f"{error}\nNothing was deleted. Delete your own grants by ID, or ask a manager of the project."
            ) from None

    def _delete_grants(self, grant_ids: list[str], listed: Sequence[Json] = ()) -> None:
        """Delete every grant that can be deleted, and raise CommandError with the others."""
        known = {grant["id"]: grant for grant in listed}
        batch = Batch((ClientException,), track=partial(counted, self.app, "Deleting grants"))
        workloads = set()

        try:
            for grant_id in batch.each(list(dict.fromkeys(grant_ids))):
                with batch.attempt():
                    if workload := self._delete_grant(grant_id, known.get(grant_id)):
                        workloads.add(workload)
        except KeyboardInterrupt:
            self.app.stderr.write(f"\n{_failures(batch)}\n")
            raise

        for workload in sorted(workloads):
            self._report_remaining(workload)

        if batch.remaining:
            raise CommandError(_failures(batch))

    def _delete_grant(self, grant_id: str, listed: Json | None) -> Workload | None:
        """Delete a grant, and return its workload.

        An ID that the user typed is reported if it is not found, because it may be mistyped or hidden from this login.
        """
        client = _client(self.app)
        is_for_workload = grant_id.startswith(_WORKLOAD_GRANT_PREFIX)
        workload = Workload.of(listed or client.get_grant(grant_id)) if is_for_workload else None

        with suppress(Absent) if listed else nullcontext():
            client.delete_grant(grant_id)
        return workload

    def _report_remaining(self, workload: Workload) -> None:
        client = _client(self.app)
        try:
            query = {"project_id": workload.project_id, "workload": workload.name, "enabled": "true"}
            grants, sees_all = client.search_grants(query)
        except ClientException as error:
            self.app.stderr.write(f"The workload {workload.name} may have other grants. Listing them failed: {error}\n")
            return

        self.app.stdout.write(workload_advice.remaining_grants(workload, grants, sees_all=sees_all))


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
            metavar="<user>",
            help="End this user's operations. Required for administrators; another user's need a system-scoped login",
        )
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> None:
        client = _client(self.app)
        client.revoke_operations(
            client_id=_find_service(client, parsed_args.service),
            root_jti=parsed_args.audit_id,
            user_id=_find_user(client, parsed_args.user),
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
