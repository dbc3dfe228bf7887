"""The error that ends a reconcile of a DelegatableService."""

from moorage.core.outcome import Failed, Stalled


class ReconcileError(Exception):
    """An expected failure, with the reason and message of the Ready condition."""

    def __init__(self, reason: str, message: str, *, retry: bool = True) -> None:
        super().__init__(message)
        self.outcome: Failed | Stalled = Failed(reason, message) if retry else Stalled(reason, message)
