"""Generate the reference of the `moorage` command, in which an option that many commands share is described once."""

from collections import Counter
from collections.abc import Iterable, Iterator

import click

from moorage.cli import build

HelpRow = tuple[str, str]
_WIDTH = 80
_COMMON_FROM = 3
"""The number of commands from which an option counts as common."""


def page() -> Iterator[str]:
    app = build()
    root = click.Context(app, info_name="moorage", terminal_width=_WIDTH, **app.context_settings)
    commands = list(_commands(root))
    common = _common_rows(commands)

    yield "# Commands\n"
    yield _block(root.get_help())

    formatter = root.make_formatter()
    formatter.write_dl(sorted(common, key=lambda row: _name(row).lower()))
    yield "## Common options\n"
    yield "These options and arguments mean the same in every command that names them without a description.\n"
    yield _block(formatter.getvalue())

    for position, context in enumerate(commands):
        # Commands such as `client create` and `client update` share most of their options.
        similar = max([root, *commands[:position]], key=lambda other: len(_repeated_options(context, other, common)))
        yield from _section(context, common, similar)


def _commands(context: click.Context) -> Iterator[click.Context]:
    """List every command, expanding groups into their subcommands."""
    group = context.command
    if not isinstance(group, click.Group):
        yield context
        return

    for name in group.list_commands(context):
        yield from _commands(click.Context(group.get_command(context, name), context, name))


def _rows(context: click.Context, type_: type[click.Parameter] = click.Parameter) -> list[HelpRow]:
    rows = (param.get_help_record(context) for param in context.command.params if isinstance(param, type_))
    return [row for row in rows if row and row[1]]


def _name(row: HelpRow) -> str:
    words = row[0].replace(",", "").split()
    return next((word for word in words if word.startswith("--")), words[0])


def _common_rows(commands: Iterable[click.Context]) -> set[HelpRow]:
    """Of several options with one name, only the most frequent is common, so that the name identifies it."""
    by_name: dict[str, HelpRow] = {}
    for row, count in Counter(row for context in commands for row in _rows(context)).most_common():
        if count >= _COMMON_FROM:
            by_name.setdefault(_name(row), row)
    return set(by_name.values())


def _section(context: click.Context, common: set[HelpRow], previous: click.Context) -> Iterator[str]:
    repeated = _repeated_options(context, previous, common)
    formatter = context.make_formatter()
    if any(isinstance(param, click.Argument) for param in context.command.params):
        context.command.format_usage(context, formatter)
    context.command.format_help_text(context, formatter)
    for title, type_ in (("Positional arguments", click.Argument), ("Options", click.Option)):
        if rows := [row for row in _rows(context, type_) if row not in common and row not in repeated]:
            with formatter.section(title):
                formatter.write_dl(rows)

    yield f"## {context.command_path}\n"
    yield _block(formatter.getvalue())

    if repeated:
        anchor = previous.command_path.replace(" ", "-")
        yield f"[Options of `{previous.command_path}`](#{anchor}): {_names(repeated)}\n"

    if rows := [row for row in _rows(context, click.Option) if row in common]:
        yield f"[Common options](#common-options): {_names(rows)}\n"


def _repeated_options(context: click.Context, previous: click.Context, common: set[HelpRow]) -> list[HelpRow]:
    """Find the options that an earlier command describes, if they are many."""
    shared = set(_rows(previous, click.Option)) - common
    rows = [row for row in _rows(context, click.Option) if row in shared]
    return rows if len(rows) >= _COMMON_FROM else []


def _names(rows: Iterable[HelpRow]) -> str:
    return ", ".join(f"`{_name(row)}`" for row in rows)


def _block(text: str) -> str:
    return f"```\n{text.strip('\n')}\n```\n"
