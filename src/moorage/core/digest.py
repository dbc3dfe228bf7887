"""Content hashes. They appear in object names and annotations, so changing them restarts pods."""

import hashlib
import hmac
import json
from collections.abc import Mapping
from typing import Any


def content_hash(data: Mapping[str, bytes]) -> str:
    """Hash file names and contents to eight hex digits, regardless of their order."""
    total = hashlib.sha256()
    for name in sorted(data):
        value = data[name]
        encoded = name.encode()
        total.update(b"%d:%s=%d:%s\n" % (len(encoded), encoded, len(value), value))
    return total.hexdigest()[:8]


def concealed_digest(value: str, key: bytes) -> str:
    """Hash a secret so that a change is visible. A random `key` per run prevents guessing the value."""
    return hmac.digest(key, value.encode(), "sha256").hex()[:16]


def json_digest(value: Any) -> str:
    """Hash a JSON value to sixteen hex digits, regardless of key order."""
    text = json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False)
    return hashlib.sha256(text.encode()).hexdigest()[:16]
