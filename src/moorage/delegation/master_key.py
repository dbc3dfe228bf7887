"""The key held outside the store, from which the encryption and audit keys are derived."""

from __future__ import annotations

import base64
import os
from pathlib import Path
from typing import Final

from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from moorage.core.errors import InputError

from .config import read_secret
from .store.base import Store, Transaction, transact

FINGERPRINT_KEY: Final = "meta/master_key"
_OPTION: Final = "storage.master_key_file"
_KEY_BYTES: Final = 32
_NONCE_BYTES: Final = 12


def generate_master_key() -> bytes:
    """Return the content of a new key file."""
    return base64.b64encode(os.urandom(_KEY_BYTES)) + b"\n"


class MasterKey:
    def __init__(self, path: Path) -> None:
        try:
            secret = base64.b64decode(read_secret(path, _OPTION).reveal(), validate=True)
        except ValueError:
            secret = b""
        if len(secret) != _KEY_BYTES:
            raise InputError(_OPTION, "must contain 32 bytes in base64", "Restore the file from your backup")

        def derive(purpose: bytes) -> bytes:
            return HKDF(SHA256(), _KEY_BYTES, salt=None, info=purpose).derive(secret)

        self._cipher = AESGCM(derive(b"store encryption"))
        self.audit_key = derive(b"audit signature")
        self.fingerprint = derive(b"fingerprint").hex().encode()

    def encrypt(self, plaintext: bytes, owner: str) -> str:
        """Encrypt a value so that it cannot be moved to the record of another `owner`."""
        nonce = os.urandom(_NONCE_BYTES)
        return base64.b64encode(nonce + self._cipher.encrypt(nonce, plaintext, owner.encode())).decode()

    def decrypt(self, ciphertext: str, owner: str) -> bytes:
        data = base64.b64decode(ciphertext)
        return self._cipher.decrypt(data[:_NONCE_BYTES], data[_NONCE_BYTES:], owner.encode())

    async def bind(self, store: Store) -> None:
        """Record this key's fingerprint in a new store, and refuse a store that was created with another key."""

        async def prepare(transaction: Transaction) -> None:
            (entry,) = await store.get(FINGERPRINT_KEY)
            if entry is None:
                transaction.expect(FINGERPRINT_KEY, None)
                transaction.put(FINGERPRINT_KEY, self.fingerprint)
            elif entry.value != self.fingerprint:
                raise InputError(_OPTION, "the store was created with another key", "Use that key on every node")

        await transact(store, prepare)
