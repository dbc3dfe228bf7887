"""What the Cinder controller needs to know about its backends.

The stored objects are read without parsing them, so that hundreds stay cheap and a malformed one affects no other.
"""

from dataclasses import dataclass
from functools import cached_property

from moorage.cinder.types.service import DETACHING_PHASES
from moorage.cinder.workload import names
from moorage.core.meta import JsonObject, is_terminating, status_of, text_at, value_at


@dataclass(frozen=True)
class AttachedBackend:
    """A stored CinderBackend that refers to the Cinder. Properties are cached, because rules run once for each step."""

    stored: JsonObject

    @property
    def name(self) -> str:
        return str(self.stored["metadata"]["name"])

    @cached_property
    def deleting(self) -> bool:
        """Whether it is being detached. A backend whose deletion waits for its volumes is still attached."""
        return is_terminating(self.stored) and self.service["phase"] in DETACHING_PHASES

    def text(self, *path: str) -> str:
        return text_at(self.stored, "spec", *path)

    def texts(self, *path: str) -> list[str]:
        found = value_at(self.stored, "spec", *path)
        return [item for item in found if isinstance(item, str)] if isinstance(found, list) else []

    @cached_property
    def service(self) -> JsonObject:
        """The volume service as the backend controller reported it, or a pending one."""
        found = value_at(self.stored, "status", "volumeService")
        if isinstance(found, dict):
            return found
        host = names.host(self.text("cinderRef", "name"), self.name)
        return {"backend": self.name, "host": host, "phase": "Pending", "ready": False, "message": "not reconciled yet"}

    @cached_property
    def projected(self) -> bool:
        return not self.deleting and self.service["phase"] == "Projected"

    @cached_property
    def findings(self) -> dict[str, str]:
        """The message of each kind of finding in its status."""
        return {item["id"]: item["message"] for item in status_of(self.stored).get("findings") or ()}

    @cached_property
    def waits_for_moves(self) -> bool:
        return bool(text_at(self.stored, "status", "waitingForMovesSince"))

    @property
    def storage(self) -> str:
        """Describe the export or pool, so that two backends on the same one have the same text."""
        if self.text("type") == "NFS":
            return f"export {self.text('nfs', 'server').lower()}:{self.text('nfs', 'path').rstrip('/') or '/'}"
        return f"pool {self.text('rbd', 'pool')} at {','.join(sorted(self.texts('rbd', 'monitors')))}"

    def __str__(self) -> str:
        service = self.service
        return f"{self.name} ({service.get('message') or service.get('reason') or service['phase']})"
