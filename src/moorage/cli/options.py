"""Options that several commands share."""

import enum
import functools
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource

from moorage.app.connection.cluster import Target
from moorage.app.machine import DEFAULT_DATA
from moorage.cli import completers
from moorage.core.durations import parse_duration
from moorage.core.errors import InputError

if TYPE_CHECKING:
    from moorage.core.addresses import Network


Callback = Callable[..., None]


def _seconds(option: str, text: str) -> float:
    try:
        return parse_duration(text)
    except ValueError as error:
        raise InputError(option, str(error)) from error


def non_negative_seconds(option: str, text: str) -> float:
    """Parse a duration option that may be zero, or raise InputError."""
    seconds = _seconds(option, text)
    if seconds < 0:
        raise InputError(option, f"{text} is negative", "Write it like 0s, 10s or 1m")
    return seconds


def positive_seconds(option: str, text: str) -> float:
    """Parse a duration option, or raise InputError."""
    seconds = _seconds(option, text)
    if seconds <= 0:
        raise InputError(option, f"{text} is not longer than zero", "Write it like 90s, 5m or 1h30m")
    return seconds


def data_directory(text: str) -> Path:
    """Resolve `--data`, or raise InputError."""
    if not text.strip():
        raise InputError("--data", "is empty", "Name a folder")
    return Path(text).expanduser().resolve()


class Output(enum.StrEnum):
    text = "text"
    json = "json"


output_option = click.option("--output", "-o", type=click.Choice(Output), default=Output.text, help="Output format.")
data_option = click.option(
    "--data",
    default=DEFAULT_DATA,
    help="Directory for the database, keys, volumes and logs.",
    shell_complete=completers.paths,
)
kubeconfig_option = click.option(
    "--kubeconfig", help="Path of the kubeconfig. Default: the one that kubectl uses.", shell_complete=completers.paths
)
context_option = click.option("--context", help="Context of the kubeconfig.")
namespace_option = click.option(
    "--namespace", "-n", help="Namespace. Default: that of the context.", shell_complete=completers.namespaces
)
all_namespaces_option = click.option(
    "--all-namespaces", "-A", "everywhere", is_flag=True, help="Include all namespaces."
)
wait_option = click.option(
    "--wait", is_flag=True, help="Wait until the change is rolled out, and fail if it is rejected."
)
timeout_option = click.option("--timeout", default="30m", help="With --wait: how long to wait, such as 90s or 5m.")
"""The default covers a first image build on a slow host."""
probe_interval_option = click.option("--probe-interval", default="2m", help="Interval between health checks.")
allowed_networks_option = click.option(
    "--allow-private-networks",
    "--federation-metadata-allow-cidrs",
    "federation_metadata_allow_cidrs",
    metavar="CIDRS",
    default="",
    show_default=False,
    help="Private networks in which provider metadata and ExternalKeystones may be reached, separated by commas.",
)
os_cloud_option = click.option(
    "--os-cloud",
    envvar="OS_CLOUD",
    help="Entry of clouds.yaml. Default: OS_CLOUD or the OS_* variables.",
    shell_complete=completers.clouds,
)
delegation_endpoint_option = click.option(
    "--endpoint",
    envvar="OS_DELEGATION_ENDPOINT",
    help="URL of the delegation service. Default: OS_DELEGATION_ENDPOINT or the catalog.",
)
document_option = click.option(
    "--document",
    multiple=True,
    metavar="URL=FILE",
    help="Use FILE in place of the metadata at URL.",
    shell_complete=completers.paths,
)
fail_on_option = click.option(
    "--fail-on",
    type=click.Choice(["dangerous", "broken", "verify", "stale", "never"]),
    default="broken",
    help="Exit with status 1 if a finding is at least this severe.",
)


def stacked(*decorators: Callable[[Callback], Callback]) -> Callable[[Callback], Callback]:
    """Combine decorators into one, which acts as if they were written one above the other."""
    return lambda callback: functools.reduce(lambda inner, add: add(inner), reversed(decorators), callback)


def target_options(callback: Callback) -> Callback:
    """Add --kubeconfig and --context, and pass them as `target`, with -n and -A if the command has those."""

    @kubeconfig_option
    @context_option
    @functools.wraps(callback)
    def with_target(
        kubeconfig: str | None, context: str | None, namespace: str | None = None, everywhere: bool = False, **rest: Any
    ) -> None:
        callback(target=Target(kubeconfig, context, namespace, everywhere), **rest)

    return with_target


def wait_seconds(timeout: str, *, wait: bool) -> float:
    """Parse `--timeout`, which would silently do nothing without `--wait`."""
    if not wait and click.get_current_context().get_parameter_source("timeout") is ParameterSource.COMMANDLINE:
        raise click.UsageError("--timeout needs --wait")
    return positive_seconds("--timeout", timeout)


def allowed_networks(text: str) -> tuple[Network, ...]:
    from moorage.core.addresses import UnusableNetwork, parse_networks

    try:
        return parse_networks(text)
    except UnusableNetwork as error:
        raise InputError("--allow-private-networks / --federation-metadata-allow-cidrs", str(error)) from error
