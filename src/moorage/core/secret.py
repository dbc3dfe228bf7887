"""Secret text that cannot be printed by accident."""

import hmac


class SecretText:
    """A secret that `str`, `repr` and f-strings mask."""

    __slots__ = ("_text",)

    def __init__(self, text: str) -> None:
        self._text = text

    def reveal(self) -> str:
        """Return the secret. Call this only where the value is used."""
        return self._text

    def __repr__(self) -> str:
        return "SecretText(***)"

    __str__ = __repr__

    def __bool__(self) -> bool:
        return bool(self._text)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, SecretText) and hmac.compare_digest(self._text.encode(), other._text.encode())

    def __hash__(self) -> int:
        return hash(("SecretText", self._text))

    def __reduce__(self) -> str:
        raise TypeError("SecretText cannot be pickled, because that would expose the secret")


def whitespace_hint(password: SecretText) -> str:
    """Advice for a password that was refused, or "". Spaces are never removed, because they may belong to it."""
    text = password.reveal()
    return "" if text == text.strip() else "The password starts or ends with whitespace; remove it if it is a mistake"
