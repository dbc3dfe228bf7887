"""The arguments with which commands name resources: KIND NAME, KIND/NAME or -f PATH."""

import functools
import os
import shlex
from collections.abc import Callable
from typing import Any

import click

from moorage.app.connection.cluster import Target, resource_named
from moorage.app.connection.selection import Selection
from moorage.cli import completers
from moorage.cli.manifest_input import filename_option, long_filename_option, read_manifests
from moorage.cli.options import Callback, namespace_option, stacked, target_options
from moorage.cli.output import print_note
from moorage.core.errors import InputError
from moorage.core.printable import printable


def selection_of(
    kind: str | None, name: str | None, filenames: tuple[str, ...], target: Target, *, required: bool = True
) -> Selection:
    """Parse the arguments, or raise UsageError. Unless `required`, the kind and the name may be missing."""
    if required and kind and name is None and _is_path(kind):
        raise click.UsageError(f"To name the objects in manifests, use -f {printable(shlex.quote(kind))}")
    if kind is not None and "/" in kind:
        if name is not None:
            raise click.UsageError("Give either KIND/NAME or KIND NAME")
        kind, _, name = kind.partition("/")
    if (kind is not None) if filenames else (required and kind is None):
        raise click.UsageError("Give either KIND and NAME, or -f PATH")
    if required and not filenames and name is None:
        raise click.MissingParameter(param_hint="'NAME'", param_type="argument")

    manifests = read_manifests(filenames, target).manifests if filenames else ()
    return Selection(target, kind or "", name, manifests, print_note)


def _is_path(word: str) -> bool:
    """Whether the word names a file or folder, and cannot be KIND or KIND/NAME."""
    if not os.path.exists(word):
        return False
    try:
        resource_named(word.partition("/")[0])
    except InputError:
        return True
    return False


def resource_arguments(*, required: bool = True, short_filename: bool = True) -> Callable[[Callback], Callback]:
    """Add the arguments and options that name resources, and pass them to the command as `selection`."""

    def decorate(callback: Callback) -> Callback:
        @functools.wraps(callback)
        def with_selection(
            kind: str | None, name: str | None, filenames: tuple[str, ...], target: Target, **rest: Any
        ) -> None:
            callback(selection=selection_of(kind, name, filenames, target, required=required), **rest)

        add_arguments = stacked(
            click.argument(
                "kind",
                required=False,
                help="Kind of the resource, such as Keystone, or KIND/NAME.",
                shell_complete=completers.resources,
            ),
            click.argument("name", required=False, help="Name of the resource.", shell_complete=completers.names),
            filename_option if short_filename else long_filename_option,
            namespace_option,
            target_options,
        )
        return add_arguments(with_selection)

    return decorate
