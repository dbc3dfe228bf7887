"""Inspect a directory and write its backend, with a report of what was found and what is left to do."""

from moorage.app.starters.parents import Destination
from moorage.app.starters.result import Inspected, lint_warnings, printable_errors
from moorage.core.printable import printable
from moorage.keystone.inspection.session import session
from moorage.keystone.inspection.survey import Request, survey

from .flags import Flags
from .manifest import Backend, manifests
from .report import report


@printable_errors()
def inspect_directory(flags: Flags, destination: Destination, *, hide_password: bool) -> Inspected:
    """Survey a directory, and return its backend's manifests with a report.

    With `hide_password`, the Secret has a placeholder.
    """
    server = flags.server()
    base = flags.base()
    grant = flags.grant()
    password = flags.password()

    with session(server, password) as opened:
        parent = destination.parent
        request = Request(opened.server.bind_user, base, flags.groups, parent.accepts_nesting, parent.lists_all_pages)
        found = survey(opened.connection, request)

    written_password = None if hide_password else password
    backend = Backend(
        destination, opened.server, written_password, found.layout, found.resolves_nesting, found.granted, grant
    )
    text = manifests(backend)
    return Inspected(text, [printable(line) for line in (*report(backend, found), *lint_warnings(text))])
