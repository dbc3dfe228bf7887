"""The keys held outside the store, from which the encryption and audit keys are derived.

The key file has one key per line, the newest last. The store names the active key, which encrypts and signs, so all
nodes switch together. Every key in the file decrypts and verifies.
"""

import base64
import os
import stat
from contextlib import suppress
from pathlib import Path
from typing import Final

from cryptography.exceptions import InvalidTag
from cryptography.hazmat.primitives.ciphers.aead import AESGCM
from cryptography.hazmat.primitives.hashes import SHA256
from cryptography.hazmat.primitives.kdf.hkdf import HKDF

from moorage.core.errors import InputError

from .config import read_secret
from .errors import Unavailable
from .store.base import Entry, Store, Transaction, transact

FINGERPRINT_KEY: Final = "meta/master_key"
OPTION: Final = "storage.master_key_file"
_KEY_BYTES: Final = 32
_NONCE_BYTES: Final = 12


def generate_master_key() -> bytes:
    """Return one line of a key file."""
    return base64.b64encode(os.urandom(_KEY_BYTES)) + b"\n"


def key_id(fingerprint: bytes) -> str:
    """The name of a key in messages."""
    return fingerprint[:12].decode(errors="replace")


class Key:
    def __init__(self, secret: bytes) -> None:
        def derive(purpose: bytes) -> bytes:
            return HKDF(SHA256(), _KEY_BYTES, salt=None, info=purpose).derive(secret)

        self.cipher = AESGCM(derive(b"store encryption"))
        self.audit_key = derive(b"audit signature")
        self.fingerprint = derive(b"fingerprint").hex().encode()


def _read_keys(path: Path) -> dict[bytes, Key]:
    keys = []
    for number, line in enumerate(read_secret(path, OPTION).reveal().split("\n"), 1):
        if not line:
            continue
        try:
            secret = base64.b64decode(line, validate=True)
        except ValueError:
            secret = b""
        if len(secret) != _KEY_BYTES:
            rule = f"line {number} must contain 32 bytes in base64"
            raise InputError(OPTION, rule, "Restore the file from your backup")
        keys.append(Key(secret))
    return {key.fingerprint: key for key in keys}


class MasterKey:
    """The keys of one file. The newest is active until the store has been read."""

    def __init__(self, path: Path) -> None:
        self._path = path
        self.keys = _read_keys(path)
        self._active = self.newest

    @property
    def newest(self) -> Key:
        return next(reversed(self.keys.values()))

    @property
    def fingerprint(self) -> bytes:
        return self._active.fingerprint

    @property
    def audit_key(self) -> bytes:
        return self._active.audit_key

    @property
    def audit_keys(self) -> tuple[bytes, ...]:
        """The keys that verify audit events, newest first. The file is read again, since it may have gained one."""
        with suppress(InputError):
            self.keys = _read_keys(self._path)
        return tuple(key.audit_key for key in reversed(self.keys.values()))

    def encrypt(self, plaintext: bytes, owner: str) -> str:
        """Encrypt a value so that it cannot be moved to the record of another `owner`."""
        nonce = os.urandom(_NONCE_BYTES)
        return base64.b64encode(nonce + self._active.cipher.encrypt(nonce, plaintext, owner.encode())).decode()

    def decrypt(self, ciphertext: str, owner: str) -> bytes:
        if (found := self.try_decrypt(ciphertext, owner)) is None:
            self._reload()
            found = self.try_decrypt(ciphertext, owner)
        if found is None:
            raise Unavailable("the master key", f"{OPTION}: no key in it decrypts {owner}. Copy the current file here")
        return found[1]

    def try_decrypt(self, ciphertext: str, owner: str) -> tuple[Key, bytes] | None:
        """Return the key that encrypted a value, and the value."""
        data = base64.b64decode(ciphertext)
        for key in reversed(self.keys.values()):
            with suppress(InvalidTag):
                return key, key.cipher.decrypt(data[:_NONCE_BYTES], data[_NONCE_BYTES:], owner.encode())
        return None

    async def bind(self, store: Store) -> None:
        """Record the key's fingerprint in a new store, and refuse a store whose active key is not in the file."""

        async def prepare(transaction: Transaction) -> None:
            (entry,) = await store.get(FINGERPRINT_KEY)
            if entry is None:
                if exposure := self.exposure():
                    raise exposure
                transaction.expect(FINGERPRINT_KEY, None)
                transaction.put(FINGERPRINT_KEY, self.fingerprint)
            elif entry.value in self.keys:
                self._active = self.keys[entry.value]
            else:
                problem = f"the store was created with another key, or rotated to one ({key_id(entry.value)})"
                raise InputError(OPTION, problem, "Use a file with that key on every node")

        await transact(store, prepare)

    async def follow(self, store: Store, transaction: Transaction | None = None) -> None:
        """Switch to the store's active key, or raise Unavailable if the file lacks it.

        Call this right before `encrypt`, with no await between. `transaction` then fails if a rotation overtakes it.
        """
        (entry,) = await store.get(FINGERPRINT_KEY)
        if transaction is not None:
            transaction.expect(FINGERPRINT_KEY, entry)
        if entry is not None and entry.value != self.fingerprint:
            self._activate(entry)

    def exposure(self) -> InputError | None:
        """Return an error if every user of the host can read or write the key file.

        The group may have access, because Kubernetes shares Secret volumes through `fsGroup`.
        """
        if self._path.stat().st_mode & (stat.S_IROTH | stat.S_IWOTH):
            fix = "Run `chmod o= FILE`, or set `defaultMode: 0440` on its volume"
            return InputError(OPTION, f"every user of this host can read or write {self._path}", fix)
        return None

    def _activate(self, entry: Entry) -> None:
        if entry.value not in self.keys:
            self._reload()
        if entry.value not in self.keys:
            detail = f"{OPTION}: lacks the active key {key_id(entry.value)}. Copy the current file here"
            raise Unavailable("the master key", detail)
        self._active = self.keys[entry.value]

    def _reload(self) -> None:
        try:
            self.keys = _read_keys(self._path)
        except InputError as error:
            raise Unavailable("the master key", str(error)) from None
