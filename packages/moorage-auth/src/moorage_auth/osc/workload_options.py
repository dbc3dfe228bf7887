"""The options of `openstack service grant create` that describe a workload, and the grantee that they stand for."""

from __future__ import annotations

import argparse
import re

from osc_lib.exceptions import CommandError

from moorage_auth.transport import Json

from .cluster import Cluster
from .files import read_file
from .keys import public_keys

SERVICE_ACCOUNT_PREFIX = "system:serviceaccount:"
_SERVICE_ACCOUNT = re.compile(r"([a-z0-9-]+)/([a-z0-9.-]+)")
_CLUSTER_OPTIONS = ("--kubeconfig", "--service-account", "--context")
_ISSUER_OPTIONS = ("--issuer", "--subject", "--keys")
_FORMS = "Use either --kubeconfig and --service-account, or --issuer and --subject."


def add_workload_options(parser: argparse.ArgumentParser) -> None:
    cluster = parser.add_argument_group("with --workload, for a Kubernetes service account")
    cluster.add_argument(
        "--kubeconfig",
        metavar="<file>",
        type=_not_empty,
        help="Read the issuer and public keys of this file's cluster, with kubectl",
    )
    cluster.add_argument(
        "--context", metavar="<name>", type=_not_empty, help="Context in that file (default: its current context)"
    )
    cluster.add_argument(
        "--service-account",
        metavar="<namespace>/<name>",
        type=_service_account_subject,
        help="Service account whose tokens the grant accepts",
    )

    issuer = parser.add_argument_group("with --workload, for a CI job or another issuer")
    issuer.add_argument(
        "--issuer", metavar="<issuer>", help="The token's iss, the name of an issuer that the cloud lists, or 'spiffe'"
    )
    issuer.add_argument("--subject", metavar="<subject>", help="The token's sub, which must match exactly")
    issuer.add_argument(
        "--claim",
        metavar="<name>=<value>",
        action="append",
        type=_claim,
        help="Further claim that the token must have (repeat for several)",
    )
    issuer.add_argument(
        "--any-ref",
        action="store_true",
        default=None,
        help="Accept a GitHub or GitLab job on any branch or tag, so that anyone who can push gets the access",
    )
    issuer.add_argument(
        "--keys",
        metavar="<file>",
        help="JSON Web Key Set with the public keys of an issuer that the cloud does not list",
    )


def workload_grantee(arguments: argparse.Namespace) -> Json | None:
    """Return the request's `grantee_workload`, or None without --workload."""
    if arguments.workload is None:
        if stray := _given(arguments, *_CLUSTER_OPTIONS, *_ISSUER_OPTIONS, "--claim", "--any-ref"):
            raise CommandError(f"{stray[0]}: applies only to a workload. Use --workload, or leave it out.")
        return None

    _check_form(arguments)
    grantee = {"name": arguments.workload, "claims": _claims(arguments.claim or [])}
    if arguments.any_ref:
        grantee["any_ref"] = True

    if arguments.kubeconfig:
        cluster = Cluster(arguments.kubeconfig, arguments.context)
        return grantee | {"issuer": cluster.issuer(), "subject": arguments.service_account, "keys": cluster.keys()}

    keys = [] if arguments.keys is None else _read_keys(arguments.keys)
    return grantee | {"issuer": arguments.issuer, "subject": arguments.subject, "keys": keys}


def missing_service_account(arguments: argparse.Namespace) -> str:
    """Return a warning if the cluster lacks the service account, or else "".

    This is only a warning, because the account may be created after the grant.
    """
    if not arguments.kubeconfig:
        return ""

    namespace, name = arguments.service_account.removeprefix(SERVICE_ACCOUNT_PREFIX).split(":")
    if not Cluster(arguments.kubeconfig, arguments.context).lacks_service_account(namespace, name):
        return ""
    return (
        f"Warning: the cluster has no service account {namespace}/{name} yet. If that is misspelled, delete this"
        " grant, because whoever creates the account gets the access.\n"
    )


def _given(arguments: argparse.Namespace, *options: str) -> list[str]:
    return [option for option in options if getattr(arguments, option[2:].replace("-", "_")) is not None]


def _check_form(arguments: argparse.Namespace) -> None:
    for_cluster = _given(arguments, *_CLUSTER_OPTIONS)
    for_issuer = _given(arguments, *_ISSUER_OPTIONS)
    if for_cluster and for_issuer:
        raise CommandError(f"{for_issuer[0]}: cannot be combined with {for_cluster[0]}. {_FORMS}")

    for option in ("--kubeconfig", "--service-account") if for_cluster else ("--issuer", "--subject"):
        if not _given(arguments, option):
            raise CommandError(f"{option}: is missing. {_FORMS}")


def _claims(pairs: list[tuple[str, str]]) -> dict[str, str]:
    claims: dict[str, str] = {}
    for name, value in pairs:
        if name in claims:
            raise CommandError(f"--claim: {name} can have only one value. Create a grant for each.")
        claims[name] = value
    return claims


def _read_keys(path: str) -> list[Json]:
    return public_keys(read_file("--keys", path), "--keys")


def _not_empty(text: str) -> str:
    # kubectl takes an empty value for its default, which may be another cluster.
    if not text:
        raise argparse.ArgumentTypeError("must not be empty")
    return text


def _service_account_subject(text: str) -> str:
    if not (match := _SERVICE_ACCOUNT.fullmatch(text)):
        raise argparse.ArgumentTypeError("must have the form NAMESPACE/NAME, such as kube-system/csi")
    return f"{SERVICE_ACCOUNT_PREFIX}{match[1]}:{match[2]}"


def _claim(text: str) -> tuple[str, str]:
    name, _, value = text.partition("=")
    if not (name and value):
        raise argparse.ArgumentTypeError("must have the form NAME=VALUE, such as project_id=5")
    return name, value
