"""The error raised when a patch cannot be applied."""


class PatchError(Exception):
    """Carries the HTTP code (400 or 422), reason and message of the Status response."""

    def __init__(self, code: int, reason: str, message: str) -> None:
        self.code = code
        self.reason = reason
        self.message = message
        super().__init__(message)
