"""Generate the slips of a merge or a keyboard: each line of a backend's spec is omitted or misspelt in turn."""

import re
from typing import NamedTuple

_LINE = re.compile(r"(?P<indent>[ -]*)(?:(?P<key>\w+):(?: |$))?(?P<value>.*)")
_WORD = re.compile(r"(?<![$\w])[A-Za-z0-9]\w*")
"""Never a `$variable`, so that no slip names another host."""


class Slip(NamedTuple):
    """`kind` is omitted, key or value. `path` has the keys that lead to the line."""

    kind: str
    path: str
    number: int
    manifest: str

    def __str__(self):
        return f"{self.number}-{self.path}-{self.kind}"


def slips(manifest):
    lines = manifest.splitlines()
    parents = {}

    for number in range(lines.index("spec:") + 1, len(lines)):
        line = _LINE.fullmatch(lines[number])
        depth = len(line["indent"])
        parents = {indent: key for indent, key in parents.items() if indent < depth}
        if line["key"]:
            parents[depth] = line["key"]

        replacements = {"omitted": []} | {part: [_misspelt(line, part)] for part in ("key", "value") if line[part]}
        for kind, replacement in replacements.items():
            edited = [*lines[:number], *replacement, *lines[number + 1 :]]
            yield Slip(kind, ".".join(parents.values()), number + 1, "\n".join(edited))


def _misspelt(line, part):
    """Double the last letter of the last word. A value that is only a variable gets that variable's typo."""
    words = list(_WORD.finditer(line.string, *line.span(part)))
    if not words:
        return f"{line.string}_typo"

    end = words[-1].end()
    return line.string[:end] + line.string[end - 1 :]
