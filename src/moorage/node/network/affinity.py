"""ClientIP session affinity for Services."""

from collections.abc import Sequence
from dataclasses import dataclass, field

from moorage.core.meta import JsonObject

_DEFAULT_TIMEOUT = 10800.0
_REMEMBERED = 4096


@dataclass(slots=True)
class Affinity:
    """Remembers each client's backend. Disabled when `timeout` is None."""

    timeout: float | None = None
    _known: dict[str, tuple[tuple[str, int], float]] = field(default_factory=dict)

    def configure(self, spec: JsonObject) -> None:
        if spec.get("sessionAffinity") != "ClientIP":
            self.timeout = None
            self._known.clear()
            return
        config = (spec.get("sessionAffinityConfig") or {}).get("clientIP") or {}
        self.timeout = float(config.get("timeoutSeconds") or _DEFAULT_TIMEOUT)

    def order(self, client: str, backends: Sequence[tuple[str, int]], now: float) -> Sequence[tuple[str, int]]:
        """Put the client's previous backend first, and remember the choice."""
        if self.timeout is None or not backends:
            return backends
        known = self._known.pop(client, None)
        first = backends[0]
        if known is not None and known[1] >= now and known[0] in backends:
            first = known[0]
        self._known[client] = (first, now + self.timeout)
        if len(self._known) > _REMEMBERED:
            self._known.pop(next(iter(self._known)))
        return [first, *(item for item in backends if item != first)]
