"""Decide which remembered options apply to a systemd unit without `--exact`.

Releases 0.4 and 0.5 print the same command, but a unit of 0.5 relies on remembered options, whereas removing an option
from a unit of 0.4 turns it off. Such a unit therefore inherits the options that its first start found, until it names
them itself. Both releases also let it inherit the ports that are published by hand later.
"""

from collections.abc import Collection
from pathlib import Path
from typing import Final

from moorage.app.machine.remembered_options import NAMES, Remembered
from moorage.core.errors import StorageError
from moorage.files import write_if_changed

_RECORD: Final = "unit-inherits"
"""One option name per line. Release 0.5 would refuse a further key in options.json."""


def inheritable(data: Path) -> Collection[str]:
    path = data / _RECORD
    try:
        return path.read_text(errors="replace").split()
    except FileNotFoundError:
        return NAMES
    except OSError as error:
        raise StorageError(str(path), f"cannot be read: {error.strerror}", "Run as the directory's owner") from None


def inheritable_next(inherited: Remembered, named: Collection[str]) -> set[str]:
    """Return the options that the unit may inherit at its next start, which excludes those that it names.

    Options that a restore dropped count, because the user is told to give them again.
    """
    return {"publish", *inherited.reused, *inherited.dropped}.difference(named)


def record_inheritable(data: Path, names: Collection[str]) -> None:
    write_if_changed(data / _RECORD, "".join(f"{name}\n" for name in sorted(names)).encode())
