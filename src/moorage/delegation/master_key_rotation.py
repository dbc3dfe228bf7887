"""Rotate the master key while the service runs: add a key to the file, activate it, and encrypt each record again."""

import os
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError
from moorage.core.listing import join_limited

from .audit.events import Event
from .audit.log import AuditLog
from .ec2.credentials import Credential, secret_owner
from .master_key import FINGERPRINT_KEY, OPTION, MasterKey, generate_master_key, key_id
from .store.base import Entry, Store, Transaction, iterate, transact
from .tokens.keys import Keyring, private_key_owner

type Convert = Callable[[str, str], str]
"""Takes a ciphertext and its owner, and returns the ciphertext to store."""


def _convert_keyring(entry: Entry, convert: Convert) -> bytes:
    keyring = Keyring.model_validate_json(entry.value)
    changes = {}
    for name, key in (("primary", keyring.primary), ("next", keyring.next)):
        ciphertext = convert(key.encrypted_private_key, private_key_owner(keyring.domain_id, key.kid))
        changes[name] = key.model_copy(update={"encrypted_private_key": ciphertext})
    return keyring.model_copy(update=changes).to_bytes()


def _convert_credential(entry: Entry, convert: Convert) -> bytes:
    credential = Credential.model_validate_json(entry.value)
    ciphertext = convert(credential.encrypted_secret, secret_owner(credential.access, credential.service_grant_id))
    return credential.model_copy(update={"encrypted_secret": ciphertext}).to_bytes()


_ENCRYPTED_RECORDS: Final = {"keyring/": _convert_keyring, "ec2/": _convert_credential}
"""Every prefix whose records hold a result of `MasterKey.encrypt`."""
_MAX_LISTED: Final = 5


@dataclass(frozen=True, slots=True)
class KeyUse:
    id: str
    state: str
    """`old`, `active`, `new` (added but not yet active), or `missing` for values that no key in the file decrypts."""
    encrypted_values: int


def add_key(path: Path) -> str:
    """Return the ID of the new key. Appending keeps the file's owner and mode, and cannot damage its other keys."""
    MasterKey(path)  # refuse a file that is not a key file
    separator = b"" if path.read_bytes().endswith(b"\n") else b"\n"
    try:
        with path.open("ab") as file:
            file.write(separator + generate_master_key())
            file.flush()
            os.fsync(file.fileno())
    except OSError as error:
        fix = "Append the output of `openssl rand -base64 32` to its source, such as the Secret"
        raise InputError(OPTION, f"cannot write to {path}: {error.strerror}", fix) from None
    return key_id(MasterKey(path).newest.fingerprint)


async def key_usage(store: Store, master_key: MasterKey) -> list[KeyUse]:
    """Describe the keys of the file, oldest first."""
    await master_key.bind(store)
    counts: Counter[bytes | None] = Counter()

    def count(ciphertext: str, owner: str) -> str:
        found = master_key.try_decrypt(ciphertext, owner)
        counts[found[0].fingerprint if found else None] += 1
        return ciphertext

    for prefix, convert_record in _ENCRYPTED_RECORDS.items():
        async for entry in iterate(store, prefix):
            convert_record(entry, count)
    usage = []
    state = "old"
    for fingerprint in master_key.keys:
        active = fingerprint == master_key.fingerprint
        usage.append(KeyUse(key_id(fingerprint), "active" if active else state, counts[fingerprint]))
        state = "new" if active else state
    return [*usage, KeyUse("", "missing", counts[None])] if counts[None] else usage


async def rotate(store: Store, master_key: MasterKey, audit: AuditLog) -> int:
    """Activate the newest key, and return the number of records that were encrypted again. It can be repeated.

    Every write of a ciphertext expects the active key, so none under an old key can follow the activation.
    """
    await master_key.bind(store)
    await audit.transact(store, partial(_activate_newest, store, master_key))
    changed = 0
    unreadable = []
    for prefix in _ENCRYPTED_RECORDS:
        async for entry in iterate(store, prefix):
            try:
                changed += await transact(store, partial(_encrypt_again, store, master_key, prefix, entry.key))
            except _Unreadable:
                unreadable.append(entry.key)
    if unreadable:
        problem = f"no key in it decrypts {join_limited(unreadable, _MAX_LISTED, ', ')}"
        raise InputError(OPTION, problem, "Put the missing key back as its first line, and repeat the command")
    return changed


class _Unreadable(Exception):
    """No key in the file decrypts a value."""


async def _activate_newest(store: Store, master_key: MasterKey, transaction: Transaction) -> Event | None:
    await master_key.follow(store, transaction)
    old = master_key.fingerprint
    new = master_key.newest.fingerprint
    if old == new:
        return None
    transaction.put(FINGERPRINT_KEY, new)
    return Event("master_key.rotate", None, key_id(new), {"old": key_id(old), "new": key_id(new)})


async def _encrypt_again(store: Store, master_key: MasterKey, prefix: str, key: str, transaction: Transaction) -> bool:
    (entry,) = await store.get(key)
    if entry is None:
        return False
    transaction.expect(key, entry)
    await master_key.follow(store, transaction)
    stale = False

    def convert(ciphertext: str, owner: str) -> str:
        nonlocal stale
        if (found := master_key.try_decrypt(ciphertext, owner)) is None:
            raise _Unreadable
        stale |= found[0].fingerprint != master_key.fingerprint
        return master_key.encrypt(found[1], owner)

    value = _ENCRYPTED_RECORDS[prefix](entry, convert)
    if stale:
        transaction.put(key, value)
    return stale
