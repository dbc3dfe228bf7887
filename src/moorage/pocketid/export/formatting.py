"""Format an export as YAML. Server-supplied names are escaped so they cannot alter comments or the terminal."""

from collections.abc import Iterator

from moorage.core.printable import printable
from moorage.core.yamlwrite import dump_all

from .manifests import NOUNS, Export


def manifests_text(found: Export) -> str:
    head = "".join(f"# {printable(note)}\n" for note in notes(found))
    return head + dump_all(found.items)


def notes(found: Export) -> Iterator[str]:
    yield f"exported: {_counted(found)}"
    for needed in found.needed:
        yield f"make first: {needed}"
    for item in found.left_out:
        yield f"left out: {item}"
    if found.skipped:
        yield f"skipped: {len(found.skipped)} already managed by a resource or the directory"


def _counted(found: Export) -> str:
    kinds = [item["kind"] for item in found.items]
    parts = ((kinds.count(kind), word) for kind, word in NOUNS.items())
    return ", ".join(f"{count} {word}{'' if count == 1 else 's'}" for count, word in parts)
