"""Parse untrusted YAML as Kubernetes does.

Scalars resolve as in kubectl: `y` is true, `1e3` is a number, and `1:30` and timestamps are strings. Keys become
strings, merge keys and `!!binary` work, and custom tags are refused. Alias bombs, recursive aliases and huge numbers
are refused before any value is built.
"""

import codecs
import json
import re
import unicodedata
from collections.abc import Iterator
from typing import Any, Final, NoReturn

import yaml

NODES: Final = 1_000_000
"""The most values in one document after aliases are expanded."""
_DIGITS: Final = 400
_DEPTH: Final = 200
_MAP, _MERGE, _NULL = (f"tag:yaml.org,2002:{name}" for name in ("map", "merge", "null"))
_BOOL, _INT, _FLOAT = (f"tag:yaml.org,2002:{name}" for name in ("bool", "int", "float"))
_KNOWN = {_NULL, "tag:yaml.org,2002:str", "tag:yaml.org,2002:seq"}
_TRUE = ("y", "yes", "true", "on")
_FALSE = ("n", "no", "false", "off")
_WORDS = [form for word in (*_TRUE, *_FALSE) for form in dict.fromkeys((word, word.title(), word.upper()))]
INVISIBLE: Final = "\xa0\u1680\u2000-\u200b\u202f\u205f\u2060\u3000\ufeff"
"""A character class of the spaces that YAML reads as text."""
_INVISIBLE = re.compile(f"[{INVISIBLE}]")
_FALSE_SPACE = re.compile(f"^[{INVISIBLE}]|[{INVISIBLE}]$|:[{INVISIBLE}]|^-[{INVISIBLE}]")
_JOINED_BOM = re.compile("(?m)(^---.*\n)\ufeff")
"""The byte order mark of a file that was appended to another."""
_JSON_START = re.compile(r"[\s\ufeff]*(?=[{\[])")
_SURROGATE_PAIR = re.compile(r"(\\ud[89ab]..\\ud[c-f]..)|\\.", re.IGNORECASE)
_Base: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)


class Unreadable(ValueError):
    """Invalid or refused YAML. `line` and `column` count from 1, and are 0 if unknown."""

    def __init__(self, why: str, line: int = 0, column: int = 0) -> None:
        super().__init__(why)
        self.why = why
        self.line = line
        self.column = column


class _Loader(_Base):  # type: ignore[misc]
    """A safe loader that records duplicate keys."""

    def __init__(self, text: str | bytes, *, hand_written: bool = False) -> None:
        _Base.__init__(self, text)
        self.hand_written = hand_written
        self.repeated: list[str] = []
        self.first_repeat: Unreadable | None = None
        self._depth = 0

    def descend_resolver(self, parent: yaml.Node, _index: object) -> None:
        """Stop while composing, because the composer in C recurses until the stack overflows."""
        if self._depth > _DEPTH + 1:
            raise _at(parent, f"nested more than {_DEPTH} deep")
        self._depth += 1

    def ascend_resolver(self) -> None:
        self._depth -= 1

    def construct_map_tracking_duplicates(self, node: yaml.MappingNode) -> Iterator[dict[str, Any]]:
        result: dict[str, Any] = {}
        yield result

        own = sum(key.tag != _MERGE for key, _ in node.value)
        self.flatten_mapping(node)  # puts merged keys before the mapping's own
        inherited = len(node.value) - own
        written = set()

        for position, (key_node, value_node) in enumerate(node.value):
            if not isinstance(key_node, yaml.ScalarNode):
                raise _at(key_node, "a key is not text; if this is a {{ template }}, render it first")
            name = _as_text(self.construct_object(key_node, deep=True))
            if self.hand_written and not name.isascii() and not key_node.style and (odd := _FALSE_SPACE.search(name)):
                raise _at(key_node, f"a key has {character_name(odd[0][-1])}; replace it with a plain space")

            if name in written:
                self._note(name, key_node)
            if position >= inherited:
                written.add(name)
            result[name] = self.construct_object(value_node, deep=True)

    def construct_binary(self, node: yaml.ScalarNode) -> str:
        return bytes(self.construct_yaml_binary(node)).decode(errors="replace")

    def refuse_tag(self, node: yaml.Node) -> NoReturn:
        """Refuse a custom tag without showing it, because it may be an unquoted password."""
        raise _at(node, "custom YAML tags are not supported; put a value that starts with ! in quotes")

    def construct_truth(self, node: yaml.ScalarNode) -> bool:
        if node.value not in _WORDS:
            raise _at(node, f"{node.value!r} is neither true nor false")
        return node.value.lower() in _TRUE

    def construct_number(self, node: yaml.ScalarNode) -> float:
        """Parse a number. Whole floats become integers, as in Go's JSON encoding."""
        try:
            found: float = (self.construct_yaml_int if node.tag == _INT else self.construct_yaml_float)(node)
        except ValueError:
            raise _at(node, f"{node.value!r} is not a number") from None
        return int(found) if found == found // 1 and abs(found) < 2**63 else found

    def _note(self, name: str, node: yaml.Node) -> None:
        self.repeated.append(f'line {node.start_mark.line + 1}: key "{name}" already set in map')
        if self.first_repeat is None:
            self.first_repeat = _at(node, f"key {name!r} is given twice")


_Loader.yaml_constructors = {
    **{tag: made for tag, made in _Base.yaml_constructors.items() if tag in _KNOWN},
    None: _Loader.refuse_tag,
    _MAP: _Loader.construct_map_tracking_duplicates,
    "tag:yaml.org,2002:binary": _Loader.construct_binary,
    "tag:yaml.org,2002:timestamp": _Base.construct_yaml_str,
    _MERGE: _Base.construct_yaml_str,  # `<<` as a value
    _BOOL: _Loader.construct_truth,
    _INT: _Loader.construct_number,
    _FLOAT: _Loader.construct_number,
}
_Loader.yaml_implicit_resolvers = {
    first: [(tag, form) for tag, form in forms if tag in (_NULL, _MERGE)]
    for first, forms in _Base.yaml_implicit_resolvers.items()
}
_NUMERIC = [*"-+.0123456789"]
for _tag, _form, _firsts in (
    (_BOOL, "|".join(_WORDS), [*"yYnNtTfFoO"]),
    (_INT, "[-+]?(0b_*[01][01_]*|0[oO]?[0-7_]+|0x_*[0-9a-fA-F][0-9a-fA-F_]*|0|[1-9][0-9_]*)", _NUMERIC),
    (
        _FLOAT,
        r"[-+]?(\.[0-9]+|[0-9][0-9_]*(\.[0-9_]*)?)([eE][-+]?[0-9]+)?|[-+]?\.(inf|Inf|INF)|\.(nan|NaN|NAN)",
        _NUMERIC,
    ),
):
    _Loader.add_implicit_resolver(_tag, re.compile(f"^(?:{_form})$"), _firsts)


def decode(data: bytes) -> str:
    """Decode UTF-8, or UTF-16 after a byte order mark, as kubectl does. Raises UnicodeDecodeError."""
    return data.decode("utf-16" if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)) else "utf-8-sig")


def character_name(character: str) -> str:
    name = {"\t": "tab", "\xa0": "non-breaking space"}.get(character) or unicodedata.name(character).lower()
    return f"a {name} (U+{ord(character):04X})"


def false_space(text: str, *, prose: bool) -> str:
    """Name an invisible character that takes the place of a space, or return "". Prose may have them between words."""
    found = None if text.isascii() else (_FALSE_SPACE if prose else _INVISIBLE).search(text)
    return character_name(found[0][-1]) if found else ""


def load_all(text: str) -> Iterator[Any]:
    """Yield each YAML document, or each of several JSON objects.

    Raise Unreadable for invalid YAML or a duplicate key.
    """
    joined = _JOINED_BOM.sub(r"\1", text) if "\ufeff" in text else text
    try:
        for part in _json_as_yaml(joined) or [joined]:
            yield from _documents(part)
    except Unreadable as error:
        raise explained(error, text) from error


def _json_as_yaml(text: str) -> list[str]:
    """Return each value of a JSON text as a YAML document, or nothing if the text is not JSON.

    YAML lacks two things that tools write: values in a row, as from `jq`, and surrogate pairs, as from `json.dumps`.
    """
    parts = []
    end = 0
    while start := _JSON_START.match(text, end):
        try:
            _, end = json.JSONDecoder().raw_decode(text, start.end())
        except ValueError, RecursionError:
            return []

        part = text[start.start() : end]
        parts.append(_SURROGATE_PAIR.sub(lambda found: json.loads(f'"{found[1]}"') if found[1] else found[0], part))

    return [] if text[end:].strip() else parts


def explained(error: Unreadable, text: str) -> Unreadable:
    """Name a tab or invisible space near a syntax error. The parser often notices it only on the next line."""
    if "U+" in error.why or "given twice" in error.why:
        return error
    lines = text.split("\n")[: error.line]
    near = [(number, line) for number, line in enumerate(lines, 1) if line.strip(" \r")][-2:]
    for number, line in reversed(near):
        if line.startswith("```"):
            return Unreadable(f"{error.why}; line {number} is a Markdown code fence", error.line, error.column)
        if found := _INVISIBLE.search(line) or re.match(r"[ -]*\t", line):
            why = f"{error.why}; line {number} has {character_name(found[0][-1])}, where YAML needs plain spaces"
            return Unreadable(why, error.line, error.column)
    return error


def _documents(text: str) -> Iterator[Any]:
    loader = _Loader(text, hand_written=True)
    try:
        while (node := _next(loader)) is not None:
            value = _construct(loader, node)
            if loader.first_repeat is not None:
                raise loader.first_repeat
            yield value
    finally:
        loader.dispose()


def load(text: str | bytes, repeated: list[str]) -> Any:
    """Parse a single document, or raise Unreadable. The last duplicate key wins, and each is reported in `repeated`."""
    loader = _Loader(text)
    try:
        node = _next(loader)
        value = None if node is None else _construct(loader, node)
        if _next(loader) is not None:
            raise Unreadable("more than one document")
    finally:
        loader.dispose()
    repeated += loader.repeated
    return value


def compose_all(text: str) -> list[yaml.Node]:
    """Return the nodes of the documents that are not empty, with their positions, or raise Unreadable."""
    loader = _Loader(text)
    try:
        return [node for node in iter(lambda: _next(loader), None) if node.tag != _NULL]
    finally:
        loader.dispose()


def _next(loader: _Loader) -> yaml.Node | None:
    try:
        return loader.get_node() if loader.check_node() else None
    except yaml.MarkedYAMLError as error:
        raise _unreadable(error) from error
    except yaml.reader.ReaderError as error:
        raise Unreadable(f"character #x{_code(error.character):04x} is not allowed") from error
    except RecursionError:
        raise Unreadable("nested too deeply") from None


def _unreadable(error: yaml.MarkedYAMLError) -> Unreadable:
    why = error.problem or "invalid YAML"
    if "duplicate anchor" in (error.context or ""):
        why = "an anchor is defined twice; give this one another name"

    mark = error.problem_mark
    return Unreadable(why, mark.line + 1, mark.column + 1) if mark else Unreadable(why)


def _code(character: Any) -> int:
    return character if isinstance(character, int) else ord(character)


def _construct(loader: _Loader, node: yaml.Node) -> Any:
    _measure(node, {}, 0)
    try:
        return loader.construct_document(node)
    except yaml.MarkedYAMLError as error:
        raise _unreadable(error) from error
    except Unreadable:
        raise
    except ValueError as error:
        raise _at(node, str(error)) from error


def _measure(node: yaml.Node, known: dict[int, int], depth: int) -> int:
    """Count a node's values with aliases expanded, and raise Unreadable if it exceeds a limit."""
    if id(node) in known:
        if known[id(node)] < 0:
            raise _at(node, "an alias refers to itself")
        return known[id(node)]
    if depth > _DEPTH:
        raise _at(node, f"nested more than {_DEPTH} deep")

    known[id(node)] = -1
    total = 1
    for child in _children(node):
        total += _measure(child, known, depth + 1)
        if total > NODES:
            raise _at(node, f"excessive aliasing: more than {NODES} values once aliases are written out")

    if node.tag == _INT and len(node.value) > _DIGITS:
        raise _at(node, f"a number of {len(node.value)} digits")
    known[id(node)] = total
    return total


def _children(node: yaml.Node) -> Iterator[yaml.Node]:
    if isinstance(node, yaml.MappingNode):
        for key, value in node.value:
            yield key
            yield value
    elif isinstance(node, yaml.SequenceNode):
        yield from node.value


def _at(node: yaml.Node, why: str) -> Unreadable:
    return Unreadable(why, node.start_mark.line + 1, node.start_mark.column + 1)


def _as_text(key: Any) -> str:
    if isinstance(key, bool):
        return str(key).lower()
    return key if isinstance(key, str) else str(key)
