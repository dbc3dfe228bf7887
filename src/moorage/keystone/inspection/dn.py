"""Compare distinguished names, which servers spell with different letter case, spaces and escapes."""

import re
from typing import Final, NamedTuple

_RDN: Final = re.compile(r"\s*([A-Za-z0-9.-]+)\s*=\s*((?:\\.|[^\\,])*),?", re.DOTALL)
_FIRST_VALUE: Final = re.compile(r"(?:\\.|[^\\+])*", re.DOTALL)
_ESCAPE: Final = re.compile(rb"\\([0-9A-Fa-f]{2}|.)", re.DOTALL)


class Rdn(NamedTuple):
    """One component, unescaped and in lower case."""

    attribute: str
    value: str


def parts(dn: str) -> tuple[Rdn, ...]:
    """Split a DN. Two spellings of one DN give equal results."""
    return tuple(Rdn(attribute.lower(), _unescaped(value)) for attribute, value in _RDN.findall(dn))


def first_part(dn: str) -> Rdn | None:
    """An attribute value that the entry is sure to have. Of `cn=a+ou=b` it is `cn=a`."""
    rdn = _RDN.match(dn)
    value = rdn and _FIRST_VALUE.match(rdn[2])
    return Rdn(rdn[1].lower(), _unescaped(value[0])) if rdn and value else None


def is_below(dn: str, tree: str) -> bool:
    ending = parts(tree)
    return parts(dn)[-len(ending) :] == ending


def dns_domain(dn: str) -> str:
    """Return the DNS domain of a DN, such as `corp.example.org` for `DC=corp,DC=example,DC=org`."""
    return ".".join(part.value for part in parts(dn) if part.attribute == "dc")


def is_plain_value(text: str) -> bool:
    """Whether the text can be part of a DN without escapes."""
    return re.fullmatch(r"[\w.-]+", text) is not None


def _unescaped(value: str) -> str:
    raw = _ESCAPE.sub(lambda found: bytes.fromhex(found[1].decode()) if found[1][1:] else found[1], value.encode())
    return raw.decode(errors="replace").strip().lower()
