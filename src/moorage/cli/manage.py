"""Build the `manage` command of Keystone and Cinder."""

from typing import TYPE_CHECKING, Literal

import click

from moorage.app.connection.cluster import Target, with_client
from moorage.cli.options import namespace_option, positive_seconds, target_options

if TYPE_CHECKING:
    from moorage.kube.client import Client

_HELP = """Run {program} with a {kind}'s {inputs}.

It runs once in a Job, which is deleted afterwards. Its output is printed, and its exit code is this command's.
The arguments are visible in the Job, so do not put passwords in them.

Example:  {example}
"""

start_timeout_option = click.option("--start-timeout", default="5m", help="How long to wait for the pod to start.")


def manage_command(kind: Literal["Keystone", "Cinder"], inputs: str, example: str) -> click.Command:
    program = f"{kind.lower()}-manage"

    @click.command(
        "manage",
        short_help=f"Run {program} with a {kind}'s configuration.",
        help=_HELP.format(program=program, kind=kind, inputs=inputs, example=example),
    )
    @click.argument("args", nargs=-1, required=True, help=f"Arguments of {program}, after `--`.")
    @click.option("--name", f"--{kind.lower()}", help=f"Name of the {kind}. Default: the only one.")
    @start_timeout_option
    @namespace_option
    @target_options
    def command(args: tuple[str, ...], name: str | None, start_timeout: str, target: Target) -> None:
        from moorage.app.connection.service_lookup import find_cinder, find_keystone
        from moorage.app.jobs.manage import run_manage

        limit = positive_seconds("--start-timeout", start_timeout)
        find = find_keystone if kind == "Keystone" else find_cinder

        async def run(client: Client, where: str) -> int:
            service = await find(client, where, name)
            return await run_manage(client, service.instance, args, click.echo, limit)

        if code := with_client(target, run):
            click.echo(f"error: {program} exited with code {code}", err=True)
            raise click.exceptions.Exit(code)

    return command
