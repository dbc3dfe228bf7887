"""The `moorage` command line, with one module per command.

Exit codes: 0 success, 1 a failed check, 2 invalid usage or input, 3 a failure of the environment, 4 a plan with
changes. Import nothing heavy here, so that `moorage --help` stays fast.
"""

import gc
import inspect
import os
import re
import sys
from importlib import import_module
from typing import TYPE_CHECKING

import click

from moorage.console.pipes import tolerate_closed_pipes

if TYPE_CHECKING:
    from click.shell_completion import CompletionItem

_GROUPS = {
    "Starter Commands": {
        "demo": ("demo", "Run a demo with real servers on this machine."),
        "doctor": ("doctor", "Check this machine's prerequisites, or an installation."),
        "init": ("init", "Write commented starter manifests."),
    },
    "Manifest Commands": {
        "lint": ("lint", "Validate manifests without a server."),
        "mapping": ("mapping", "Test mapping rules without a server."),
        "render": ("render", "Write the objects and files that manifests produce."),
        "export": ("export", "Write the files that attach backends to an existing cloud."),
        "plan": ("plan", "Show what manifests would change in a Keystone."),
        "diff": ("diff", "Show what apply would change on a cluster or one machine."),
        "apply": ("apply", "Create or update the objects in manifests."),
        "delete": ("delete", "Delete resources and wait until they are gone."),
        "explain": ("explain", "Describe a kind or one of its fields."),
    },
    "Inspection Commands": {
        "status": ("status", "Show whether each resource is ready and, if not, why."),
        "get": ("get", "Print one object, or all objects of a kind."),
        "tree": ("tree", "Show a resource's conditions, children and events."),
        "logs": ("logs", "Print the logs of a resource's pods."),
        "wait": ("wait", "Wait until a resource is Ready and not failing."),
        "support-bundle": ("support_bundle", "Collect diagnostics in an archive."),
    },
    "Maintenance Commands": {
        "reconcile": ("reconcile", "Reconcile a resource now."),
        "pause": ("pause", "Stop reconciling a resource, so that changes by hand stay."),
        "resume": ("resume", "Reconcile a paused resource again."),
        "rotate": ("rotate", "Rotate a client secret, Keystone's keys or a SAML key pair."),
        "force-rollout": ("force_rollout", "Roll out a change that is held back."),
        "secret": ("secret", "Create or update a Secret from files."),
        "annotate": ("annotate", "Set or remove annotations of one object."),
        "patch": ("patch", "Change fields of one object with a JSON merge patch."),
    },
    "Service Commands": {
        "keystone": ("keystone", "Use, audit, import or administer a Keystone."),
        "cinder": ("cinder", "Audit or administer a Cinder, or explain a failed volume."),
        "delegation": ("delegation", "Run and administer the service delegation API."),
        "pocketid": ("pocketid", "Export a Pocket-ID, or find its unmanaged objects."),
    },
    "One-Machine Commands": {
        "up": ("up", "Run everything on one machine, without Kubernetes."),
        "down": ("down", "Stop one-machine mode and keep its data."),
        "backup": ("backup", "Back up one machine, or a cluster's resources."),
        "restore": ("restore", "Restore a backup of one machine, or of a cluster."),
    },
    "Kubernetes Commands": {
        "run": ("run", "Run the operator against a Kubernetes cluster."),
        "crds": ("crds", "Print the CRDs, RBAC rules and webhook configurations."),
        "migrate": ("migrate", "Prepare the switch from another operator."),
    },
    "Other Commands": {
        "completion": ("completion", "Print a shell completion script."),
        "version": ("version", "Print the versions of Moorage, Python and the operator."),
    },
}
COMMANDS = {name: entry for group in _GROUPS.values() for name, entry in group.items()}
"""The module and summary of each command. Summaries are repeated here so that `--help` imports no command."""
COMPLETION_VARIABLE = "_MOORAGE_COMPLETE"
_EQUIVALENTS = {
    "check": ["doctor --installation"],
    "describe": ["tree"],
    "events": ["get events", "tree"],
    "start": ["up"],
    "stop": ["down"],
    "suspend": ["pause"],
    "validate": ["lint"],
}
"""Our commands for those that users know from flux, kubectl and tofu."""
_TARGET_OPTIONS = ("-n", "--namespace", "--kubeconfig", "--context")


class Moorage(click.Group):
    """A group that imports a command only when it is called."""

    def list_commands(self, _ctx: click.Context) -> list[str]:
        return [*COMMANDS]

    def get_command(self, _ctx: click.Context, cmd_name: str) -> click.Command | None:
        if cmd_name not in COMMANDS:
            return None
        command: click.Command = import_module(f"{__name__}.{COMMANDS[cmd_name][0]}").command
        _unwrap_examples(command)
        return command

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """As in kubectl, accept `help COMMAND`, and global options on either side of the command."""
        if args[:1] == ["help"]:
            args = [*args[1:], "--help"]

        end = args.index("--") if "--" in args else len(args)
        debug = [word for word in args[:end] if word == "--debug"]
        words = [word for word in args[:end] if word != "--debug"]
        return super().parse_args(ctx, [*debug, *self._command_first(ctx, words), *args[end:]])

    def _command_first(self, ctx: click.Context, words: list[str]) -> list[str]:
        """Turn `-n openstack secret create` into `secret create -n openstack`."""
        start = 0
        while start < len(words) and words[start].partition("=")[0] in _TARGET_OPTIONS:
            start += 1 if "=" in words[start] else 2
        if not start:
            return words

        end = start
        command: click.Command | None = self
        while end < len(words) and isinstance(command, click.Group):
            command = command.get_command(ctx, words[end])
            end += 1
        return [*words[start:end], *words[:start], *words[end:]]

    def format_commands(self, _ctx: click.Context, formatter: click.HelpFormatter) -> None:
        width = max(map(len, COMMANDS))
        for title, group in _GROUPS.items():
            with formatter.section(title):
                formatter.write_dl([(name.ljust(width), summary) for name, (_, summary) in group.items()])

    def resolve_command(
        self, ctx: click.Context, args: list[str]
    ) -> tuple[str | None, click.Command | None, list[str]]:
        try:
            return super().resolve_command(ctx, args)
        except click.exceptions.NoSuchCommand as error:
            if meant := self._suggestions(ctx, error.command_name):
                raise click.UsageError(f"{error.message} Did you mean {' or '.join(map(repr, meant))}?", ctx) from None
            raise

    def _suggestions(self, ctx: click.Context, word: str) -> list[str]:
        """Return the subcommands of this name, or else the commands with a similar one."""
        from difflib import get_close_matches

        parents = {name: self.get_command(ctx, name) for name in _GROUPS["Service Commands"]}
        nested = [f"{name} {word}" for name, parent in parents.items() if word in getattr(parent, "commands", ())]
        return [*_EQUIVALENTS.get(word, ()), *nested] or get_close_matches(word, COMMANDS, cutoff=0.7)

    def shell_complete(self, ctx: click.Context, incomplete: str) -> list[CompletionItem]:
        from click.shell_completion import CompletionItem

        commands = [
            CompletionItem(name, help=text) for name, (_, text) in COMMANDS.items() if name.startswith(incomplete)
        ]
        return commands + click.Command.shell_complete(self, ctx, incomplete)


def _unwrap_examples(command: click.Command) -> None:
    """Keep each example on one line, so that it can be pasted. Click does not wrap a paragraph after a backspace."""
    if command.help:
        command.help = re.sub(r"\n\n( *)Example:", "\n\n\\1\b\n\\1Example:", command.help)
    if isinstance(command, click.Group):
        for subcommand in command.commands.values():
            _unwrap_examples(subcommand)


def _print_version(context: click.Context, _option: click.Parameter, given: bool) -> None:
    if given and not context.resilient_parsing:
        from moorage import __version__

        click.echo(f"moorage {__version__}")
        context.exit()


def build() -> Moorage:
    debug = click.Option(["--debug"], is_flag=True, help="Show a traceback when something fails.")
    version = click.Option(
        ["--version"],
        is_flag=True,
        is_eager=True,
        expose_value=False,
        callback=_print_version,
        help="Print the version and exit.",
    )
    return Moorage(
        "moorage",
        params=[debug, version],
        callback=_options,
        help=inspect.getdoc(_options),
        no_args_is_help=True,
        context_settings={"help_option_names": ["-h", "--help"], "show_default": True},
    )


def _options(debug: bool) -> None:
    """Connect OpenStack to your directory, single sign-on and storage.

    \b
    Start with these commands:
      moorage demo                            Try it with real servers.
      moorage up --detach                     Run it on this machine.
      moorage init ldap --out cloud           Write a manifest to edit.
      moorage apply --wait -f cloud           Put manifests into effect.
      moorage status -A                       See what works, and why not.
      moorage keystone audit --os-cloud NAME  Check a cloud that you have.
      moorage keystone explain-login USER     Find out why a login fails.
    """
    _state["debug"] = debug


_state = {"debug": False}


def main() -> None:
    """Run a command, and turn errors into a message and an exit code."""
    gc.set_threshold(20_000)  # start-up creates many long-lived objects; fewer collections save about 10%
    if sys.stderr is None:  # closed by the caller
        sys.stderr = open(os.devnull, "w")  # noqa: SIM115
    tolerate_closed_pipes()

    root = build()
    if instruction := os.environ.get(COMPLETION_VARIABLE):
        from click.shell_completion import add_completion_class, shell_complete

        from moorage.cli.completers import Bash

        add_completion_class(Bash)
        sys.exit(shell_complete(root, {}, "moorage", COMPLETION_VARIABLE, instruction))
    try:
        with root.make_context("moorage", sys.argv[1:]) as context:
            root.invoke(context)
    except click.exceptions.Exit as ended:
        sys.exit(ended.exit_code)
    except KeyboardInterrupt:
        sys.exit(130)
    except Exception as error:
        if _state["debug"]:
            raise
        _discard_unwritable_output()
        sys.exit(_explain(error))
    finally:
        gc.freeze()  # skip the slow garbage collection at exit


def _discard_unwritable_output() -> None:
    """Discard buffered standard output that cannot be written.

    Otherwise Python would try to write it again at exit, print that error too, and exit with 120.
    """
    try:
        if sys.stdout is not None:
            sys.stdout.flush()
    except OSError:
        os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())


def _explain(error: Exception) -> int:
    from moorage.cli.output import print_error
    from moorage.core.errors import InputError, MoorageError, RefusedError

    if isinstance(error, click.ClickException):
        return _misused(error)
    if isinstance(error, OSError) and error.strerror:
        print_error(str(error.filename or "reading or writing failed"), error.strerror.lower())
        return 3
    if not isinstance(error, MoorageError):
        print_error(type(error).__name__, str(error), "Run it again with `moorage --debug` to see where")
        return 3
    print_error(error.what, error.why, error.fix)
    if isinstance(error, InputError):
        return 2
    return 1 if isinstance(error, RefusedError) or error.is_absence else 3


def _misused(error: click.ClickException) -> int:
    """Print a usage error, or the help if there were no arguments."""
    from moorage.cli.output import print_error

    message = error.format_message()
    if isinstance(error, click.exceptions.NoArgsIsHelpError):
        sys.stderr.write(f"{message}\n")
        return 2
    context = getattr(error, "ctx", None)
    called = context.command_path if context is not None else "moorage"
    message = f"{message[:1].lower()}{message[1:]}".rstrip(".")
    print_error(called, message, f"`{called} --help` shows its usage")
    return 2
