"""`openstack service grant check`."""

from __future__ import annotations

import argparse
import re
from collections.abc import Iterator
from dataclasses import dataclass
from typing import NamedTuple, cast

from keystoneauth1.discover import EndpointData
from keystoneauth1.exceptions import HttpError
from keystoneauth1.identity import BaseIdentityPlugin
from keystoneauth1.session import Session
from osc_lib.command import command
from osc_lib.exceptions import CommandError

from moorage_auth.transport import Json

from . import service_checks
from .client import Client, Workload
from .files import read_file
from .findings import Finding, judge_api, judge_comparison
from .responses import Absent

_JWT = re.compile(r"([\w-]+\.[\w-]+)(?:\.([\w-]*))?", re.ASCII)


class _Token(NamedTuple):
    unsigned: str
    signature: str | None


@dataclass(frozen=True)
class _OwnLogin:
    session: Session
    interface: str
    region: str | None

    def project_id(self) -> str:
        return str(self.session.get_project_id())

    def token(self) -> str:
        return str(self.session.get_token())

    def endpoints(self) -> dict[str, list[EndpointData]]:
        catalog = cast("BaseIdentityPlugin", self.session.auth).get_access(self.session).service_catalog
        return dict(catalog.get_endpoints_data(interface=self.interface, region_name=self.region))

    def read(self, url: str, token: str) -> service_checks.Reply:
        return service_checks.read(self.session, url, token)


class CheckGrants(command.Command):
    """Compare a workload's token with its grants, log in, and try each API"""

    def get_parser(self, prog_name: str) -> argparse.ArgumentParser:
        parser = super().get_parser(prog_name)
        parser.add_argument("--workload", metavar="<name>", required=True, help="Workload of the current project")
        parser.add_argument(
            "--token-file",
            metavar="<file>",
            required=True,
            help="File with the job's or pod's token, or - for standard input. Without a signature it is only compared",
        )
        parser.add_argument(
            "--skip",
            metavar="<service>",
            action="append",
            default=[],
            help="API to leave out (name or type; repeat for several)",
        )
        return parser

    def take_action(self, parsed_args: argparse.Namespace) -> None:
        failed = []
        for finding in self._check(parsed_args.workload, _read_token(parsed_args.token_file), parsed_args.skip):
            self.app.stdout.write(f"{finding}\n")
            if finding.result == "failed":
                failed.append(finding)

        if failed:
            self.app.stdout.flush()
            raise CommandError(f"{len(failed)} of the checks failed.")

    def _check(self, name: str, token: _Token, skipped: list[str]) -> Iterator[Finding]:
        manager = self.app.client_manager
        client: Client = manager.delegation  # type: ignore[attr-defined]
        if not (project_id := client.session.get_project_id()):
            raise CommandError("--workload: a name applies within one project. Set --os-project-name.")

        findings = list(judge_comparison(_compare(client, Workload(project_id, name), token)))
        yield from findings

        # A token for another audience would let the cloud act as the workload there, so its signature stays here.
        if not token.signature or any(finding.result == "failed" for finding in findings):
            yield Finding("skipped", "login and APIs", "they need a signed token that passes the checks above")
            return

        try:
            signed = f"{token.unsigned}.{token.signature}"
            access_token = service_checks.log_in(client.session, client.endpoint, project_id, name, signed)
        except HttpError as error:
            cause = "the claims match, so check the signing key: " if error.http_status == 401 else ""
            yield Finding("failed", "login", f"{cause}{error}")
            return
        yield Finding("ok", "login")

        own = _OwnLogin(client.session, manager.interface or "public", manager.region_name or None)
        for check, verdict in service_checks.check_services(own, access_token, skipped):
            yield judge_api(check, verdict)


def _read_token(path: str) -> _Token:
    """Read one JWT from a file.

    Errors quote neither the content nor the path, which may be the token itself by mistake.
    """
    content = read_file("--token-file", path)
    if not (parts := _JWT.fullmatch(content.decode("ascii", "replace").strip())):
        raise CommandError("--token-file: must hold one JWT, with or without its signature. Remove any other text.")
    return _Token(parts[1], parts[2])


def _compare(client: Client, workload: Workload, token: _Token) -> Json:
    try:
        return client.compare_token(workload, token.unsigned)
    except Absent:
        grants = client.grants(project_id=workload.project_id, grantee_type="workload", enabled="true")
        names = sorted({grant["grantee"]["name"] for grant in grants})

    if workload.name in names:
        raise CommandError("This delegation service cannot compare tokens. Ask an administrator to upgrade it.")
    raise CommandError(
        f"--workload: you can see no grant of {workload.name!r} on project {workload.project_id}."
        f" Create one, or choose from the project's workloads: {', '.join(names) or 'none'}."
    )
