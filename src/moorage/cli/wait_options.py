"""The `--wait` and `--timeout` options of the commands that change something."""

import click
from click.core import ParameterSource

from moorage.cli.options import positive_seconds

wait_option = click.option(
    "--wait", is_flag=True, help="Wait until the change is rolled out, and fail if it is rejected."
)
timeout_option = click.option("--timeout", default="30m", help="With --wait: how long to wait, such as 90s or 5m.")
"""The default covers a first image build on a slow host."""


def wait_seconds(timeout: str, *, wait: bool) -> float:
    """Parse `--timeout`, which would silently do nothing without `--wait`."""
    if not wait and click.get_current_context().get_parameter_source("timeout") is ParameterSource.COMMANDLINE:
        raise click.UsageError("--timeout needs --wait")
    return positive_seconds("--timeout", timeout)
