"""Find the line of a field in a manifest file, for messages."""

import re
from functools import lru_cache
from pathlib import Path

import yaml

from moorage.core.errors import InputError
from moorage.core.yamltext import Unreadable, compose_all

from .files import text_of

_STEP = re.compile(r"\[([^\]]*)\]|([^.\[]+)")


def line_of(file: str, document: int, path: str) -> int | None:
    """Return the line of the field, or else of its nearest parent. It is None if the file cannot be read again."""
    documents = _documents(file)
    if not 1 <= document <= len(documents):
        return None

    start, _ = node_at(documents[document - 1], path)
    return int(start.start_mark.line) + 1


def steps_of(path: str) -> list[str]:
    return [index or name for index, name in _STEP.findall(path)]


def node_at(node: yaml.Node, path: str) -> tuple[yaml.Node, yaml.Node]:
    """Return the node where a field starts, and its value. A missing field gives those of its nearest parent."""
    start = node
    for step in steps_of(path):
        if not (child := _children(node).get(step)):
            break
        start, node = child
    return start, node


def _children(node: yaml.Node) -> dict[str, tuple[yaml.Node, yaml.Node]]:
    """Map each key or index to the node where its entry starts, and its value."""
    if isinstance(node, yaml.MappingNode):
        return {str(key.value): (key, value) for key, value in node.value}
    if isinstance(node, yaml.SequenceNode):
        return {str(index): (item, item) for index, item in enumerate(node.value)}
    return {}


def _documents(file: str) -> list[yaml.Node]:
    if file == "-" or not Path(file).is_file():
        return []
    try:
        return _composed(text_of(file))
    except InputError, Unreadable:
        return []


_composed = lru_cache(maxsize=1)(compose_all)
