"""The `moorage completion` command."""

from __future__ import annotations

import click
from click.shell_completion import get_completion_class

from moorage.cli import COMPLETION_VARIABLE


@click.command("completion")
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]), help="The shell to print the script for.")
@click.pass_context
def command(context: click.Context, shell: str) -> None:
    """Print a shell completion script.

    Load it from `~/.bashrc` or `~/.zshrc` with `eval "$(moorage completion bash)"` or `eval "$(moorage completion
    zsh)"`. For fish, save it as `~/.config/fish/completions/moorage.fish`.

    Example:  moorage completion bash
    """
    completion = get_completion_class(shell)
    assert completion
    click.echo(completion(context.find_root().command, {}, "moorage", COMPLETION_VARIABLE).source())
