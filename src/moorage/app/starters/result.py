"""A generated backend, and its check against the rules of admission."""

from collections.abc import Iterator
from contextlib import contextmanager
from typing import NamedTuple

from moorage.app.offline.lint import lint_manifests
from moorage.core.errors import InputError, MoorageError
from moorage.core.printable import printable
from moorage.runtime.manifests.files import parsed


class Inspected(NamedTuple):
    """The lines of `report` are safe to print. `discovery` is the URL and content of a discovery document."""

    manifests: str
    report: list[str]
    discovery: tuple[str, bytes] | None = None


def lint_warnings(text: str) -> Iterator[str]:
    """Yield warnings, and raise InputError for a value that no backend can have, such as a very long group name."""
    for finding in lint_manifests(parsed(text, "the new backend"), ()).findings:
        if finding.severity == "warning":
            yield f"warning: {finding.message}"
        elif finding.rule != "Unfilled":
            fix = "Change the option, or the entry on the server, that this value comes from"
            raise InputError("the backend would be refused", finding.message, fix)


@contextmanager
def printable_errors() -> Iterator[None]:
    """Escape the text of errors, which may quote the server."""
    try:
        yield
    except MoorageError as error:
        raise type(error)(printable(error.what), printable(error.why), printable(error.fix)) from None
