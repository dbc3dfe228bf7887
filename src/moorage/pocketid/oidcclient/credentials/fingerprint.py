"""Identify a client secret's value. The server's short prefix can neither do that nor reveal an edit."""

from dataclasses import dataclass
from typing import Final

from moorage.core.digest import concealed_digest
from moorage.core.secret import SecretText

_DIGEST_PREFIX: Final = "digest:"


@dataclass(frozen=True, slots=True)
class SecretFingerprint:
    """A secret's ID and the digest of its value. Its text, `ID DIGEST`, is stored, so that format must not change.

    Store one only for a long random value, because a weak one could be guessed from the digest.
    """

    secret_id: str = ""
    digest: str = ""

    @classmethod
    def of(cls, secret_id: str, value: SecretText) -> SecretFingerprint:
        return cls(secret_id, _DIGEST_PREFIX + concealed_digest(value.reveal(), secret_id.encode()))

    @classmethod
    def parse(cls, text: str) -> SecretFingerprint:
        """Parse the annotation. Any text is accepted, because users can edit it."""
        secret_id, _, digest = text.partition(" ")
        return cls(secret_id, digest)

    @property
    def has_digest(self) -> bool:
        return self.digest.startswith(_DIGEST_PREFIX)

    def matches(self, value: SecretText) -> bool:
        return self == self.of(self.secret_id, value)

    def __bool__(self) -> bool:
        return bool(self.secret_id or self.digest)

    def __str__(self) -> str:
        return f"{self.secret_id} {self.digest}" if self.digest else self.secret_id
