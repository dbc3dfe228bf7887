"""Read a JWT without verifying it, to choose how to handle it."""

from __future__ import annotations

import base64
import json

from .transport import Json

MAX_TOKEN_LENGTH = 32 * 1024


def peek(token: str) -> tuple[Json, Json] | None:
    """The untrusted header and claims of a compact JWS, or None for any other text."""
    if len(token) > MAX_TOKEN_LENGTH or token.count(".") != 2 or not token.isascii():
        return None
    try:
        header, claims = (json.loads(base64.urlsafe_b64decode(part + "==")) for part in token.split(".")[:2])
    except (ValueError, RecursionError):
        return None
    return (header, claims) if isinstance(header, dict) and isinstance(claims, dict) else None
