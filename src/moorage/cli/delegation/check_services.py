"""`moorage delegation check-services`."""

from dataclasses import asdict
from functools import partial
from operator import itemgetter
from typing import TYPE_CHECKING

import click

from moorage.cli import completers
from moorage.cli.options import output_option
from moorage.cli.output import print_warning
from moorage.core.errors import RefusedError
from moorage.core.printable import printable

from .options import print_records, with_cloud

if TYPE_CHECKING:
    from moorage.delegation.admin.cloud import Cloud


@click.command()
@click.argument(
    "grantee", required=False, help="Client ID or display name of the service whose SVID is used, such as Heat."
)
@click.option(
    "--svid-cert",
    default="/run/svid/svid.pem",
    help="Path of that service's X.509-SVID.",
    shell_complete=completers.paths,
)
@click.option(
    "--svid-key", default="/run/svid/svid.key", help="Path of its private key.", shell_complete=completers.paths
)
@click.option(
    "--bundle", default="/run/svid/bundle.pem", help="Path of the trust bundle.", shell_complete=completers.paths
)
@click.option("--skip", multiple=True, metavar="SERVICE", help="Name or type of a service to leave out. Repeatable.")
@output_option
@with_cloud
def check_services(
    cloud: Cloud, grantee: str | None, svid_cert: str, svid_key: str, bundle: str, skip: tuple[str, ...], output: str
) -> None:
    """Try a delegated token at every service.

    Creates a grant on your project, redeems it with the SVID, sends reads to the endpoints of the catalog, and deletes
    the grant. Exits with status 1 unless every service works as it does with your own token. Warns about each
    service that refuses a grant limited to it.

    Without GRANTEE, it grants to a temporary workload. That needs workloads.uploaded_keys, but no SVID.

    Example:  moorage delegation check-services Heat --os-cloud member
    """
    from moorage.delegation.admin import service_checks
    from moorage.delegation.admin.check_token import SvidFiles, check_token, try_limited, workload_check_token

    if grantee is None:
        new_token = partial(workload_check_token, cloud)
    else:
        new_token = partial(check_token, cloud, cloud.find_service(grantee), SvidFiles(svid_cert, svid_key, bundle))

    with new_token() as token:
        results = list(service_checks.check_services(cloud, token, skip))

    rows = []
    for check, verdict in results:
        final = try_limited(cloud, new_token, check) if verdict.result == "ok" and not check.calls else verdict
        rows.append(asdict(check) | final._asdict())

    columns = {name.upper(): itemgetter(name) for name in ("service", "region", "calls", "result", "detail")}
    print_records(rows, output, columns)

    faults = [row for row in rows if row["fix"]]
    if output != "json":
        for row in filter(itemgetter("warning"), rows):
            print_warning(f"{row['service']} ({row['url']}): {row['warning']}")
        for row in faults:
            click.echo("\n" + printable(f"{row['service']} ({row['url']}): {row['fix']}"))

    if faults:
        names = ", ".join(sorted({row["service"] for row in faults}))
        raise RefusedError(names, "not ready for delegated tokens", "Fix this before you move any trust or workload")
    if not any(row["result"] == "ok" for row in rows):
        raise RefusedError("catalog", "no service was tried", "Check --skip, and your login's region and interface")
