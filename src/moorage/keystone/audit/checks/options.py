"""Find the options of keystone.conf that turn a protection off, including those that undo an advisory's fix."""

import re
from collections.abc import Iterator
from typing import Final

from moorage.keystone.audit import findings
from moorage.keystone.audit.snapshot import Snapshot
from moorage.openstack.audit.findings import Finding
from moorage.openstack.config import unsafe_options

_CHECKED: Final = re.compile(r"allow_insecure_\w+|revoke_by_id|debug_middleware|additional_primary_auth_methods")
"""Other unsafe options have a check of their own, or are ordinary in a cloud that Moorage does not deploy."""
_REOPENED_BY: Final = {
    "allow_insecure_application_credential_trust_escalation": ("OSSA-2026-015", "CVE-2026-80182"),
    "allow_insecure_admin_trust_cross_project_credentials_access": ("CVE-2026-90460",),
}


def check(snapshot: Snapshot) -> Iterator[Finding]:
    yield from _unsafe(snapshot).values()


def reopened(snapshot: Snapshot) -> dict[str, Finding]:
    """Return the finding for each advisory whose fix an option turns off, by the advisory's ID."""
    return {id: finding for name, finding in _unsafe(snapshot).items() for id in _REOPENED_BY.get(name, ())}


def _unsafe(snapshot: Snapshot) -> dict[str, Finding]:
    found = {}
    for (section, name), value in snapshot.conf.options.items() if snapshot.conf else ():
        if value is not None and _CHECKED.fullmatch(name) and (why := unsafe_options.warning(name, value)):
            found[name] = findings.PROTECTION_TURNED_OFF.found(f"keystone.conf [{section}] {name}", why)
    return found
