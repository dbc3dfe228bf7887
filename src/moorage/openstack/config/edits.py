"""Find the edits of a service's database and options that strand its data."""

from collections.abc import Iterator, Mapping

from moorage.core.edits import Edit
from moorage.core.meta import text_at, value_at

from .option_types import FALSE_WORDS, TRUE_WORDS
from .options import Sections, normalized


def database_edits(old: object, new: object) -> Iterator[str]:
    """Warn about another database server, which may hold an outdated copy. The name and mode are immutable."""
    effect = "copy the current data there first; an empty database is held back, but an outdated copy may look right"
    for field in (("host",), ("port",), ("engine",), ("clusterRef", "name")):
        before, after = (value_at(obj, "spec", "database", *field) for obj in (old, new))
        if before and after and str(before).lower() != str(after).lower():
            yield str(Edit(f"spec.database.{'.'.join(field)}", str(before), str(after), effect))
    before, after = (text_at(obj, "spec", "database", "embedded", "storageClassName") for obj in (old, new))
    if before != after:
        effect = "the existing volume keeps its class, and a new one would be empty; restore a backup to move the data"
        yield str(Edit("spec.database.embedded.storageClassName", before, after, effect))


def option_edits(old: Sections, new: Sections, defaults: Mapping[tuple[str, str], str], effect: str) -> list[Edit]:
    """Compare the options in `defaults`, which maps each section and name to its value when unset."""
    before = normalized(old)
    after = normalized(new)
    found = []
    for (section, key), default in defaults.items():
        was, now = (_canonical(config.get(section, {}).get(key, default), default) for config in (before, after))
        if was != now:
            found.append(Edit(f"spec.extraConfig[{section}][{key}]", was, now, effect))
    return found


def _canonical(value: str, default: str) -> str:
    if default in ("true", "false") and value.lower() in TRUE_WORDS | FALSE_WORDS:
        return str(value.lower() in TRUE_WORDS).lower()
    return value
