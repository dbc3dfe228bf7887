"""Compare the names of projects, domains, groups and roles as MariaDB and MySQL do.

Only Keystone knows its database's collation. So an equal folded name is a reason to ask it, and no proof.
"""

import re
import unicodedata
from functools import lru_cache
from typing import Final

_ACCENTS: Final = re.compile("[\u0300-\u036f]")


@lru_cache(maxsize=16384)
def folded(name: str) -> str:
    """Return the name without the letter case, accents and trailing spaces that those databases ignore."""
    return _ACCENTS.sub("", unicodedata.normalize("NFD", name.casefold())).rstrip(" ")
