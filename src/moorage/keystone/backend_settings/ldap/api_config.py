"""Encode an `[ldap]` section for Keystone's domain configuration API.

Keystone stores whatever it is sent. A value that it cannot read stops every login after its next restart, and only a
database edit repairs that.
"""

import re
from collections.abc import Mapping
from typing import Final

from moorage.core.meta import JsonObject

from .external import FILE_ONLY
from .options import KNOWN, TRUE_WORDS, unreadable

_DOLLAR: Final = re.compile(r"\\?\$")


def api_config(values: Mapping[str, str]) -> JsonObject:
    """Return the `config` member of a request, for values from `variant.validated_section`.

    Raises:
        ValueError: the values were not validated.
    """
    if next(unreadable(values), None) or not values.keys() <= KNOWN.keys() - FILE_ONLY:
        raise ValueError("the domain configuration API must receive validated options only")
    options = {**values, "url": _pool_key(values)}
    return {"identity": {"driver": "ldap"}, "ldap": {name: _escape(name, options[name]) for name in sorted(options)}}


def without_password(config: JsonObject) -> JsonObject:
    """Return what Keystone shows of a stored configuration."""
    return {**config, "ldap": {name: value for name, value in config["ldap"].items() if name != "password"}}


def section_of(config: JsonObject) -> dict[str, str]:
    """Return the `[ldap]` options of a stored configuration, as Keystone reads them."""
    section = {}
    for name, value in (config.get("ldap") or {}).items():
        if value is not None:
            text = ",".join(map(str, value)) if isinstance(value, list) else str(value)
            section[name] = text.replace("$$", "$").replace("%%", "%")

    return section


def _pool_key(values: Mapping[str, str]) -> str:
    """Spell a STARTTLS URL with a final slash.

    A worker keeps one pool for each URL text until it restarts, and the first use decides whether that pool encrypts.
    With one spelling, turning STARTTLS on would have no effect, and a failed test could break the working settings.
    """
    url = values["url"].strip().rstrip("/")
    return f"{url}/" if values.get("use_tls", "").lower() in TRUE_WORDS else url


def _escape(name: str, value: str) -> str:
    r"""Escape an option's value so that Keystone reads it back unchanged.

    Keystone formats each value except the password with `%`, and oslo.config then substitutes `$name`.

    oslo.config first replaces `\$` with `$$`, so a dollar sign after a backslash is escaped with a backslash.
    """
    text = _DOLLAR.sub(lambda found: "$$" if found[0] == "$" else r"\\$", value)
    return text if name == "password" else text.replace("%", "%%")
