"""Delete list items from the text of a manifest, and keep every other character as it is."""

from collections import defaultdict
from collections.abc import Collection, Iterator
from itertools import accumulate
from typing import Any, NamedTuple

import yaml

from moorage.core.jsoncopy import copied
from moorage.core.yamltext import Unreadable, compose_all, load_all

from .lines import node_at, steps_of


class Item(NamedTuple):
    """A list item by the number of its document, which counts from 1, and a path such as `spec.groups[0]`."""

    document: int
    path: str


class _Edit(NamedTuple):
    start: int
    end: int
    text: str = ""


class EditableText:
    """Raises Unreadable for invalid YAML."""

    def __init__(self, text: str) -> None:
        self._text = text
        self._documents = compose_all(text)
        self._lines = text.split("\n")
        self._line_starts = [0, *accumulate(len(line) + 1 for line in self._lines)]

    def has_comment(self, item: Item) -> bool:
        """Whether there is a comment in the item's lines or directly above them."""
        _, node = self._find(item.document, item.path)
        first, last = node.start_mark.line, _end_of(node).line
        if first and self._lines[first - 1].lstrip().startswith("#"):
            return True

        in_values = sum(scalar.value.count("#") for scalar in _scalars(node))
        return sum(line.count("#") for line in self._lines[first : last + 1]) > in_values

    def without(self, items: Collection[Item]) -> str | None:
        """Return the new text, or None if the result would differ in anything else, as when an item has an anchor."""
        by_list: dict[tuple[int, str], set[int]] = defaultdict(set)
        for item in items:
            path, _, index = item.path.removesuffix("]").rpartition("[")
            by_list[item.document, path].add(int(index))

        try:
            edits = [edit for place, indices in by_list.items() for edit in self._edits(*self._find(*place), indices)]
            text = self._edited(edits)
            return text if _objects(text) == self._expected(by_list) else None
        except LookupError, Unreadable:
            return None

    def _find(self, document: int, path: str) -> tuple[yaml.Node, yaml.Node]:
        return node_at(self._documents[document - 1], path)

    def _edits(self, key: yaml.Node, node: yaml.Node, removed: set[int]) -> Iterator[_Edit]:
        if not isinstance(node, yaml.SequenceNode):
            return
        if node.flow_style:
            yield from self._flow_edits(node.value, removed)
            return

        for item in (node.value[index] for index in removed):
            yield _Edit(self._line_starts[item.start_mark.line], self._line_starts[_end_of(item).line + 1])

        if len(removed) == len(node.value):  # a missing list would read as a lost line
            after_colon = self._offset(key.end_mark) + 1
            yield _Edit(after_colon, after_colon, " []")

    def _flow_edits(self, items: list[yaml.Node], removed: set[int]) -> Iterator[_Edit]:
        """Delete each item with the comma after it, or with the one before it if no later item stays."""
        last_kept = max(set(range(len(items))) - removed, default=-1)
        for index in removed:
            item = items[index]
            if index < last_kept:
                start, end = item.start_mark, items[index + 1].start_mark
            else:
                start, end = items[index - 1].end_mark if index else item.start_mark, item.end_mark
            yield _Edit(self._offset(start), self._offset(end))

    def _offset(self, mark: yaml.Mark) -> int:
        return self._line_starts[mark.line] + mark.column

    def _edited(self, edits: list[_Edit]) -> str:
        pieces = []
        position = 0
        for edit in sorted(set(edits)):
            pieces += [self._text[position : edit.start], edit.text]
            position = edit.end
        return "".join((*pieces, self._text[position:]))

    def _expected(self, by_list: dict[tuple[int, str], set[int]]) -> list[Any]:
        objects = _objects(self._text)

        # Find every list first, because a removal shifts the indices in other paths.
        lists = [(_value_at(objects[document - 1], path), indices) for (document, path), indices in by_list.items()]
        for values, indices in lists:
            values[:] = [value for index, value in enumerate(values) if index not in indices]
        return objects


def _objects(text: str) -> list[Any]:
    """Copy the documents, so that an alias shares nothing with its anchor."""
    return [copied(document) for document in load_all(text) if document is not None]


def _value_at(value: Any, path: str) -> Any:
    for step in steps_of(path):
        value = value[int(step)] if isinstance(value, list) else value[step]
    return value


def _children(node: yaml.Node) -> list[yaml.Node]:
    if isinstance(node, yaml.MappingNode):
        return [part for pair in node.value for part in pair]
    return list(node.value) if isinstance(node, yaml.SequenceNode) else []


def _scalars(node: yaml.Node) -> Iterator[yaml.ScalarNode]:
    if isinstance(node, yaml.ScalarNode):
        yield node
    for child in _children(node):
        yield from _scalars(child)


def _end_of(node: yaml.Node) -> yaml.Mark:
    """Return the end of the node's last value. A block's own mark is after any comments that follow it."""
    while isinstance(node, yaml.CollectionNode) and not node.flow_style:
        node = _children(node)[-1]
    end: yaml.Mark = node.end_mark
    return end
