"""Expected errors and their exit codes. Messages never contain secrets.

MoorageError
├── InputError          exit 2
├── RefusedError        exit 1
└── ExternalError   exit 3
    ├── TransportError
    └── StorageError
"""

from __future__ import annotations


class MoorageError(Exception):
    """An error that is shown to users without a traceback.

    Args:
        what: the subject, such as a file or an address.
        why: the problem, without a final period.
        fix: the remedy, without a final period.
    """

    is_absence = False
    """Whether a server itself has said that the object does not exist, which gives exit code 1."""

    def __init__(self, what: str, why: str = "", fix: str = "") -> None:
        self.what = what
        self.why = why
        self.fix = fix
        super().__init__(str(self))

    def __str__(self) -> str:
        head = f"{self.what}: {self.why}" if self.why else self.what
        return f"{head}. {self.fix}" if self.fix else head


class InputError(MoorageError):
    """Input that cannot be read or used."""


class RefusedError(MoorageError):
    """A check failed or a request was denied."""


class ExternalError(MoorageError):
    """A failure outside Moorage, such as a missing server or permission."""


class TransportError(ExternalError):
    """A server is unreachable or returned an invalid response."""


class StorageError(ExternalError):
    """The disk is full, read-only or broken."""
