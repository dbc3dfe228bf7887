"""Settings that a backend's controller hands to its Keystone's controller, and their form in the status."""

from typing import NamedTuple

from moorage.core.meta import JsonObject
from moorage.keystone.types.backend import Approval, KeystoneIdentityBackend

from .accepted import record, settings_of, with_fields


class Proposal(NamedTuple):
    """Settings for Keystone's files. The other fields are those of `Approval`."""

    backend: KeystoneIdentityBackend
    revision: str | None = None
    replaces: str | None = None
    keeps: tuple[str, ...] = ()

    def to_status(self, accepted: JsonObject | None) -> JsonObject:
        """Build the status field. `accepted` is the record of the settings in effect that will stand beside it."""
        backend = with_fields(self.backend, groups=None)  # no file has them
        fields = {
            "settings": None if _is_recorded(backend, accepted) else settings_of(backend.spec),
            "revision": self.revision,
            "replaces": self.replaces,
            "keeps": list(self.keeps),
        }
        return {name: value for name, value in fields.items() if value}


def _is_recorded(backend: KeystoneIdentityBackend, accepted: JsonObject | None) -> bool:
    if accepted is None:
        return False

    own = record(backend)
    settings = {name: value for name, value in accepted["settings"].items() if name != "groups"}
    return (own.settings, own.start_tls) == (settings, accepted.get("startTLS"))


def covers(approval: Approval | None, proposal: Proposal) -> bool:
    """Whether the gate has passed exactly these files. It must have compared them with any that they replace."""
    if approval is None or approval.revision is None or approval.revision != proposal.revision:
        return False
    return proposal.replaces in (None, approval.replaces)
