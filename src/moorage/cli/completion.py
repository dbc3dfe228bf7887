"""The `moorage completion` command."""

import click
from click.shell_completion import get_completion_class

from moorage.cli import COMPLETION_VARIABLE


@click.command("completion")
@click.argument("shell", type=click.Choice(["bash", "zsh", "fish"]), help="The shell to print the script for.")
@click.pass_context
def command(context: click.Context, shell: str) -> None:
    """Print a shell completion script.

    It completes paths, kinds, starters and clouds. Names and namespaces need a server that responds within two seconds.

    \b
    In ~/.bashrc:    eval "$(moorage completion bash)"
    In ~/.zshrc:     eval "$(moorage completion zsh)"
    In config.fish:  moorage completion fish | source

    Example:  moorage completion bash
    """
    completion = get_completion_class(shell)
    assert completion
    click.echo(completion(context.find_root().command, {}, "moorage", COMPLETION_VARIABLE).source())
