"""Check that a mapping fits Keystone's database.

On MySQL and MariaDB, the rules are in a TEXT column, and Keystone answers a longer mapping with an unspecific error.
PostgreSQL and SQLite have no such limit, so Moorage refuses nothing itself.
"""

import json
from collections.abc import Sequence
from typing import Final

from moorage.core.meta import JsonObject

MAX_STORED_BYTES: Final = 65_535
_MAX_REQUEST_BYTES: Final = 114_688
"""The default of Keystone's `max_request_body_size`."""


def size_problem(rules: Sequence[JsonObject]) -> str:
    """Explain why MySQL cannot store these rules, or return ""."""
    size = len(json.dumps(json.dumps(rules)))  # Keystone encodes them twice
    if size <= MAX_STORED_BYTES:
        return ""

    is_large_request = len(json.dumps(rules, separators=(",", ":"))) > _MAX_REQUEST_BYTES
    further = " and raise Keystone's [oslo_middleware] max_request_body_size" if is_large_request else ""
    return (
        f"the rules take {size} bytes in Keystone's database, and MySQL and MariaDB store only {MAX_STORED_BYTES}."
        f" Combine rules, or run `ALTER TABLE mapping MODIFY rules MEDIUMTEXT NOT NULL` in that database{further}"
    )
