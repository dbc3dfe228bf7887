"""Derive unique, stable Kubernetes names from display names.

Colliding names get a digest of the object's ID appended, so they do not depend on export order.
"""

import hashlib
import re
import unicodedata
from collections import Counter
from collections.abc import Collection, Mapping
from typing import Final

MAX_LENGTH: Final = 50
"""Leaves room for a digest within a 63-character label."""
_MIN_DIGEST_LENGTH: Final = 6
_GAPS: Final = re.compile(r"[^a-z0-9]+")


def slugify(text: str, otherwise: str) -> str:
    """Convert text to a DNS label, or return `otherwise` if nothing remains."""
    bare = unicodedata.normalize("NFKD", text).encode("ascii", "ignore").decode().lower()
    return _GAPS.sub("-", bare)[:MAX_LENGTH].strip("-") or otherwise


def names_of(called: Mapping[str, str], taken: Collection[str], otherwise: str) -> dict[str, str]:
    """Map each ID in `called` (ID to display name) to a name that is not in `taken`."""
    desired = {id: slugify(text, otherwise) for id, text in called.items()}
    shared = Counter(desired.values())
    found = {id: name for id, name in desired.items() if shared[name] == 1 and name not in taken}
    used = {*taken, *found.values()}
    for id in sorted(desired.keys() - found.keys()):
        found[id] = _with_digest(desired[id], id, used)
        used.add(found[id])
    return found


def _with_digest(name: str, id: str, used: Collection[str]) -> str:
    digest = hashlib.sha256(id.encode()).hexdigest()
    return next(
        full for size in range(_MIN_DIGEST_LENGTH, len(digest)) if (full := f"{name}-{digest[:size]}") not in used
    )
