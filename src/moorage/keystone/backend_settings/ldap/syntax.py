"""Find `[ldap]` values that cannot work or that weaken security.

The grammars follow RFC 4512 (names), 4514 (DNs) and 4515 (filters). ldap3's parsers would add 150 ms to `lint`, and
they reject spaces that servers accept. Keystone embeds a filter as `(&(name=x)<filter>(objectClass=y))`.
"""

import re
from typing import Final

_WORD: Final = r"(?:[A-Za-z][A-Za-z0-9_-]*|\d+(?:\.\d+)+)"
_NAME: Final = re.compile(rf"{_WORD}(?:;[A-Za-z0-9-]+)*")
_RDN: Final = rf'\s*{_WORD}\s*=(?:\\.|"[^"]*"|[^\\",;+])*'
_DN: Final = re.compile(rf"{_RDN}(?:[,;+]{_RDN})*", re.DOTALL)
_STRICT_VALUE: Final = (
    r'(?:#(?:[0-9A-Fa-f]{2})+|"(?:[^"\\]|\\(?:[0-9A-Fa-f]{2}|[ #+,;<=>"\\]))*"'
    r'|(?!#)(?:[^"\\+,;<>]|\\(?:[0-9A-Fa-f]{2}|[ #+,;<=>"\\]))*)'
)
_STRICT_RDN: Final = rf"\s*(?:[A-Za-z][A-Za-z0-9-]*|\d+(?:\.\d+)*)(?:;[A-Za-z0-9-]*)*\s*=\s*({_STRICT_VALUE})\s*"
_STRICT_RDNS: Final = re.compile(_STRICT_RDN, re.DOTALL | re.ASCII)
_STRICT_DN: Final = re.compile(rf"{_STRICT_RDN}(?:[,;+]{_STRICT_RDN})*", re.DOTALL | re.ASCII)
_ESCAPE: Final = re.compile(rb"\\([0-9A-Fa-f]{2}|.)", re.DOTALL)
_NAMES: Final = ("_attribute", "_objectclass")
_OPTIONAL: Final = ("user_description_attribute", "group_desc_attribute")
"""An empty value makes Keystone leave the field out."""
_VERIFIED: Final = ("demand", "hard")


def syntax_fault(option: str, value: str) -> str:
    """Explain why a value cannot work and how to fix it, or return ""."""
    if option == "suffix" or option.endswith("_tree_dn"):
        return "" if _DN.fullmatch(value) else "is not a DN: write one such as ou=people,dc=example,dc=org"
    if option.endswith("_filter"):
        return _filter_fault(value)
    if option in _OPTIONAL and not value:
        return ""
    if option.endswith(_NAMES):
        return (
            "" if _NAME.fullmatch(value) else "is not an attribute or object class name, such as uid or inetOrgPerson"
        )
    return ""


def value_warning(option: str, value: str) -> str:
    """Explain how a value weakens security, or return ""."""
    if option == "tls_req_cert" and value.lower() not in _VERIFIED:
        return (
            "lets an attacker impersonate the directory and read passwords,"
            " and cannot be combined with a verified directory: remove it, and provide the CA in spec.ldap.tls"
        )
    if option == "debug_level" and value.strip() not in ("", "0"):
        return "writes LDAP traffic, including passwords, to Keystone's log: remove it after debugging"
    return ""


def is_dn(value: str) -> bool:
    """Whether OpenLDAP's `ldap_str2dn` accepts the DN and its unescaped values are UTF-8, as python-ldap requires."""
    try:
        return _STRICT_DN.fullmatch(value) is not None and all(map(_is_text, _STRICT_RDNS.findall(value)))
    except UnicodeDecodeError:
        return False


def _is_text(written: str) -> bool:
    """Return True if a value in a DN decodes as UTF-8. Otherwise raise UnicodeDecodeError, as python-ldap does."""
    if written.startswith("#"):
        bytes.fromhex(written[1:]).decode()
    else:
        _ESCAPE.sub(_unescape, written.encode()).decode()
    return True


def _unescape(escape: re.Match[bytes]) -> bytes:
    return bytes.fromhex(escape[1].decode()) if len(escape[1]) == 2 else escape[1]


def _filter_fault(value: str) -> str:
    depth = 0
    for char in value:
        if char == ")":
            depth -= 1
        if depth < 0 or (depth == 0 and char not in ")(" and not char.isspace()):
            break
        if char == "(":
            depth += 1
    else:
        if depth == 0:
            return ""
    return (
        "is not a filter in balanced parentheses, so every search fails:"
        " write it like (objectClass=person), and parentheses of values as \\28 and \\29"
    )
