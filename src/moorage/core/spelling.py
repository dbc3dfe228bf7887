"""Find the name that a misspelt one stands for.

Similarity is not enough: `maxReplicas` resembles `minReplicas`, and following such a suggestion changes another
setting.
"""

import re
from collections.abc import Iterable
from typing import Final

_SHORTEST: Final = 4
"""Below this length, one letter is too much of a name."""
_WORD: Final = re.compile(r"[A-Z]+(?![a-z])|[A-Z]?[a-z]+|[0-9]+")


def correction(word: str, known: Iterable[str]) -> str:
    """Return the only known name that differs in case, separators and at most one typing error, or ""."""
    plain = _plain(word)
    names = {name: _plain(name) for name in known}
    found = [name for name, other in names.items() if other == plain]
    found = found or [name for name, other in names.items() if _is_typo(plain, other)]
    return found[0] if len(found) == 1 else ""


def did_you_mean(word: str, known: Iterable[str]) -> str:
    """Suggest the name that `word` misspells or abbreviates, or return ""."""
    names = list(known)
    meant = correction(word, names) or _expansion(word, names)
    return f"did you mean {meant}?" if meant else ""


def _expansion(word: str, known: Iterable[str]) -> str:
    """Return the only known name that `word` abbreviates, or "".

    No word may be left out: `user` is not `userFilter`.
    """
    plain = _plain(word)
    found = [name for name in known if re.fullmatch("".join(map(_beginnings, _WORD.findall(name))), plain)]
    return found[0] if len(found) == 1 and len(plain) >= _SHORTEST else ""


def _beginnings(word: str) -> str:
    """Build a pattern for the word, or for at least its first three letters."""
    ends = () if word.isdigit() else range(3, len(word))
    return f"(?:{'|'.join([word, *(word[:end] for end in ends)]).lower()})"


def _plain(name: str) -> str:
    return re.sub(r"[-_ ]", "", name.lower())


def _is_typo(word: str, name: str) -> bool:
    """Whether one letter is missing, extra, wrong or swapped with the next. Another number means another thing."""
    if max(len(word), len(name)) < _SHORTEST or re.findall(r"\d", word) != re.findall(r"\d", name):
        return False
    same = next((at for at, letter in enumerate(word) if letter != name[at : at + 1]), len(word))
    word = word[same:]
    name = name[same:]
    return word[1:] in (name, name[1:]) or word == name[1:] or word[1::-1] + word[2:] == name
