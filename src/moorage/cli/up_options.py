"""Validate the options of `moorage up`, and combine them with those that the machine remembers."""

import shlex
from collections.abc import Collection, Mapping
from dataclasses import replace
from pathlib import Path
from typing import Any

import click
from click.core import ParameterSource

from moorage.app.machine.remembered_options import (
    NAMES,
    RECORD,
    OptionValues,
    Remembered,
    as_arguments,
    remembered_options,
)
from moorage.app.machine.run import UpOptions, extra_images, nfs_mounts
from moorage.cli.options import allowed_networks, non_negative_seconds, positive_seconds
from moorage.cli.output import print_note, print_warning
from moorage.core.errors import InputError, StorageError
from moorage.node.network.publish import parse_publications


def given_options(data: Path, values: Mapping[str, Any]) -> OptionValues:
    """Return those of `values` that the command line has, with absolute paths, or raise InputError."""
    parsed = _validated(data, values)
    resolved = {
        "image": [f"{item.names[0]}={item.folder}" for item in parsed.images],
        "nfs_mount": [f"{share}={folder}" for share, folder in parsed.nfs_mounts.items()],
        "publish": [str(item) for item in parsed.publications],
    }

    context = click.get_current_context()
    given = {}
    for option in context.command.params:
        name = option.name or ""
        if name in values and context.get_parameter_source(name) is ParameterSource.COMMANDLINE:
            given[option.opts[0].removeprefix("--")] = resolved.get(name, [str(values[name])])

    return given


def with_remembered(data: Path, given: OptionValues, replaced: Collection[str]) -> UpOptions:
    """Build the options of this start, and report those that come from the previous one."""
    remembered = remembered_options(data, replaced)
    for name, values in remembered.reused.items():
        try:
            _parse(data, {name: values})
        except (InputError, click.UsageError) as error:
            fix = f"To do without it, start with --forget {name}"
            raise InputError(f"--{name} in {data / RECORD}", str(error), fix) from None
    _report_remembered(data, remembered)

    options = _in_effect(remembered, given)
    knows_ports = "publish" in (*replaced, *remembered.reused, *remembered.dropped)
    return replace(_parse(data, options), to_remember=options, names_earlier_ports=not knows_ports)


def for_unit(data: Path, given: OptionValues, replaced: Collection[str]) -> UpOptions:
    """Build the options of a unit that has neither `--exact` nor `--no-exact`. It gets only its own."""
    if left_out := shlex.join(as_arguments(remembered_options(data, replaced).reused)):
        print_warning(f"these options of the previous start are off, because the unit lacks them: {left_out}")

    return with_remembered(data, given, NAMES)


def options_to_print(data: Path, given: OptionValues, replaced: Collection[str]) -> OptionValues:
    """Return every option that a start would use."""
    try:
        remembered = remembered_options(data, replaced)
    except StorageError as error:  # the unit may be for another user's directory
        print_warning(f"the unit has only the options of this command: {error}")
        remembered = Remembered({}, {})

    _report_remembered(data, remembered)
    return _in_effect(remembered, given)


def _in_effect(remembered: Remembered, given: OptionValues) -> OptionValues:
    return {name: values for name, values in (remembered.reused | given).items() if any(values)}


def _report_remembered(data: Path, remembered: Remembered) -> None:
    if reused := shlex.join(as_arguments(remembered.reused)):
        print_note(f"reusing {reused} from {data / RECORD}; --forget OPTION clears one")
    if dropped := shlex.join(as_arguments(remembered.dropped)):
        print_warning(f"after a restore or a move, these options apply only if you start with them again: {dropped}")


def _parse(data: Path, options: OptionValues) -> UpOptions:
    command = click.get_current_context().command
    return _validated(data, command.make_context("up", as_arguments(options)).params)


def _validated(data: Path, values: Mapping[str, Any]) -> UpOptions:
    return UpOptions(
        data,
        port=values["port"],
        history=non_negative_seconds("--history", values["history"]),
        log_level=values["log_level"],
        allowed=allowed_networks(values["federation_metadata_allow_cidrs"]),
        images=extra_images(values["image"] or ()),
        metrics_bind=values["metrics_bind"],
        nfs_mounts=nfs_mounts(values["nfs_mount"]),
        publications=parse_publications(values["publish"]),
        probe_interval=positive_seconds("--probe-interval", values["probe_interval"]),
    )
