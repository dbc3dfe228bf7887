"""Read the sections of delegation.conf. Errors never quote a line, which may contain a pasted secret."""

import configparser
import re
from itertools import pairwise
from pathlib import Path
from typing import Final

from moorage.core.errors import InputError
from moorage.process.files import SMALL_FILE, FileTooLarge, read_failure, read_limited_text

CONFIG_NAME: Final = "delegation.conf"
_QUOTED_OPTION: Final = re.compile(r"""(?P<option>\s*\w+\s*[=:]\s*(["']).*?\2)(\s+[#;].*)?""")
_HEADER: Final = re.compile(r"\[.+\]")


def read_sections(path: Path) -> dict[str, dict[str, str]]:
    return parse_sections(_text_of(path), str(path))


def parse_sections(text: str, path: str) -> dict[str, dict[str, str]]:
    """Return the options that have a value. A section may be repeated, but an option may not."""
    lines = [_strip_comment(line) for line in text.split("\n")]
    starts = [number for number, line in enumerate(lines) if _HEADER.match(line)]

    sections: dict[str, dict[str, str]] = {}
    for start, end in pairwise([0, *starts, len(lines)]):
        parser = _parse(path, lines[start:end], start)
        for name in parser.sections():
            options = sections.setdefault(name, {})
            if repeated := options.keys() & parser[name].keys():
                why = f"an earlier [{name}] section also sets {min(repeated)}"
                raise InputError(f"{path}:{start + 1}", why, "Keep only one of the two values")
            options |= parser[name]

    return {
        name: {option: value for option, text in options.items() if (value := _unquote(text))}
        for name, options in sections.items()
    }


def _text_of(path: Path) -> str:
    try:
        return read_limited_text(path, SMALL_FILE)
    except FileTooLarge as error:
        raise InputError(str(path), read_failure(error), "Check that it is the right file") from None
    except OSError as error:
        fix = "Name the file with --config, or set up a new service with `moorage delegation init`"
        raise InputError(str(path), str(error.strerror), fix) from None
    except UnicodeDecodeError:
        raise InputError(str(path), "is not UTF-8 text", "Save it as UTF-8") from None


def _parse(path: str, lines: list[str], offset: int) -> configparser.ConfigParser:
    parser = configparser.ConfigParser(interpolation=None, default_section="")
    try:
        parser.read_file(lines)
    except configparser.Error as error:
        line = getattr(error, "lineno", None) or getattr(error, "errors", [[1]])[0][0]
        where = f"{path}:{offset + line}"
        if isinstance(error, configparser.DuplicateOptionError):
            raise InputError(where, "this option is already set", "Keep only one of the two values") from None
        raise InputError(where, "expected [section] or option = value") from None
    return parser


def _strip_comment(line: str) -> str:
    # A comment starts with `#` or `;` after a space, unless it is inside a quoted value.
    quoted = _QUOTED_OPTION.fullmatch(line.rstrip())
    return quoted["option"] if quoted else re.sub(r"(^|\s)[#;].*", "", line)


def _unquote(value: str) -> str:
    """Like oslo.config, remove one pair of matching quotes from the first line. There are no escapes."""
    return re.sub(r"""\A(["'])(.*)\1$""", r"\2", value, flags=re.MULTILINE)
