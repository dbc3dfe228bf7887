"""The options with which `openstack service grant list` and `delete` search for grants."""

from __future__ import annotations

import argparse
from typing import TextIO

from moorage_auth.transport import Json

from .client import Client

INCOMPLETE = (
    "your login might not see every grant that matches. Log in with system scope. To search one project, log in to"
    " it as a manager, and name it with --project"
)
_OPTIONS = {
    "service": ("<service>", "Only grants to this service (display name or ID)"),
    "grantor": ("<user>", "Only grants from this user (name or ID)"),
    "user": ("<user>", "Only grants from or to this user (name or ID)"),
    "domain": ("<domain>", "Only grants from users of this domain (name or ID)"),
    "issuer": ("<issuer>", "Only grants to workloads of this issuer (listed name or URL)"),
    "key_id": ("<kid>", "Only grants to workloads that carry a key with this ID"),
}


def add_filter_options(parser: argparse.ArgumentParser) -> None:
    for name, (metavar, text) in _OPTIONS.items():
        parser.add_argument(f"--{name.replace('_', '-')}", metavar=metavar, help=text)


def is_search(arguments: argparse.Namespace) -> bool:
    return any(getattr(arguments, name, None) is not None for name in _OPTIONS)


def grant_filters(client: Client, arguments: argparse.Namespace, stderr: TextIO) -> Json:
    """Return the API's query. Raises Unresolved for an unknown or ambiguous name."""
    given = {name: value for name, value in vars(arguments).items() if value is not None}
    visible = {"role": "grantee" if given.get("received") else None}
    lookup = client.lookup(visible)
    filters = visible | {name: given.get(name) for name in ("enabled", "issuer", "key_id")}

    named = (
        ("service", "grantee_client_id", lookup.service),
        ("grantor", "grantor_user_id", lookup.user),
        ("user", "user_id", lookup.user),
        ("domain", "domain_id", lookup.domain),
    )
    for option, parameter, find in named:
        if option in given:
            filters[parameter] = lookup.for_filter(find, f"--{option}", given[option])

    if arguments.workload is not None:
        current = client.session.get_project_id()
        project_id, workload = lookup.workload(arguments.workload, arguments.project, current)
        lookup.check_workload(project_id, workload)
        filters.update(project_id=project_id, workload=workload)
    elif arguments.project is not None:
        filters["project_id"] = lookup.for_filter(lookup.project, "--project", arguments.project)

    stderr.writelines(f"Warning: {warning}.\n" for warning in lookup.warnings)
    return filters
