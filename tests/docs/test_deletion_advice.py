"""Advice to delete an object that can hold data comes with a precaution, in every message and on every page."""

import ast
import re
from functools import cache

import pytest
from tests.docs.commands import ROOT

from moorage.core.meta import Key, Ref
from moorage.openstack.external import kinds
from moorage.openstack.kinds import PVC, SECRET
from moorage.runtime.ownership import ForeignObject

pytestmark = pytest.mark.slow

ADVICE = re.compile(
    r"(?:^|[.;:,|] |\b(?:or|and|[Tt]hen|[Ff]irst) |kubectl .*)(?:[Dd]elete|[Rr]ecreate|[Rr]ename) "
    r"[^.;|]*?(?:\b(?:it|them|both)\b|Secret|[Cc]laim|`Database`|`User`|`Grant`|Certificate|StatefulSet|object|pvc)"
)
HOLDS_DATA = re.compile(
    r"Secret|PersistentVolumeClaim|`Database`|`User`|`Grant`|\b(?:Database|Certificate|StatefulSet|pvc)\b"
    r"|ForeignObject|\{kind\}|\bexists and\b"
)
PRECAUTION = re.compile(r"\bcopy\b|[Bb]ack (?:\w+ )?up|cleanupPolicy|[Pp]recaution|#name-conflicts|without the data")
HARMLESS = {
    "{problem}; delete the Secret to generate a new one": "the session passphrase is unusable, and protects no data",
    "A message about the session passphrase": "the same, in the manual",
    "Let it finish, and delete it": "a finished Job holds no data",
    "| Delete the `User` | Is dropped": "it states the effect, and advises nothing",
    "Delete the administrator's Secret from the file": "the starter's placeholder",
    "Delete the starter's Secret": "the starter's placeholder",
    "The Secrets are not part of the release": "the export writes them again",
    "Do not delete and recreate the Secret": "it warns against the deletion",
}
"""Advice that needs no precaution, by a part of its text, with the reason."""

KEY = Key("openstack", "keystone")
OWNER = Ref("v1", "Keystone", KEY, "uid")
PRECAUTIONS = {
    kinds.DATABASE: "cleanupPolicy to Skip",
    kinds.USER: "cleanupPolicy to Skip",
    kinds.GRANT: "cleanupPolicy to Skip",
    kinds.PUSH_SECRET: "deletionPolicy to None",
    kinds.CERTIFICATE: "copy of its Secret",
    PVC: "back up its data",
    SECRET: "save a copy",
    kinds.HTTP_ROUTE: "save a copy",
}


def messages(path):
    """Yield the strings of a module, except docstrings. A formatted string is yielded whole."""
    nodes = list(ast.walk(ast.parse(path.read_text())))
    skipped = {node.value for node in nodes if isinstance(node, ast.Expr)}
    skipped |= {part for node in nodes if isinstance(node, ast.JoinedStr) for part in node.values}

    for node in nodes:
        if node not in skipped and isinstance(node, ast.JoinedStr):
            yield ast.unparse(node)[2:-1]
        elif node not in skipped and isinstance(node, ast.Constant) and isinstance(node.value, str):
            yield node.value


def passages(path):
    """Yield the paragraphs, list items and table rows of a page."""
    for passage in re.split(r"\n\n|\n(?=\||- |\d+\. )", path.read_text()):
        if not passage.startswith("```yaml"):
            yield " ".join(passage.split())


@cache
def advice():
    modules = (path for pattern in ("src/**/*.py", "packages/*/src/**/*.py") for path in ROOT.glob(pattern))
    pages = (path for pattern in ("README.md", "docs/**/*.md", "examples/**/*.md") for path in ROOT.glob(pattern))

    texts = [text for path in modules for text in messages(path)]
    texts += [text for path in pages if path.parent.name != "adr" for text in passages(path)]
    return [text for text in texts if ADVICE.search(text) and HOLDS_DATA.search(text)]


def test_advice_to_delete_data_names_a_precaution():
    unguarded = [text for text in advice() if not PRECAUTION.search(text)]

    assert [text for text in unguarded if not any(part in text for part in HARMLESS)] == []
    assert [part for part in HARMLESS if not any(part in text for text in unguarded)] == []


@pytest.mark.parametrize("of_predecessor", [False, True])
@pytest.mark.parametrize("kind", PRECAUTIONS, ids=lambda kind: kind.kind)
def test_name_conflict_gives_the_precaution_before_the_deletion(kind, of_predecessor):
    error = ForeignObject(kind, KEY, OWNER if of_predecessor else None, of_predecessor=of_predecessor)

    before, deletion, _ = str(error).partition("Then delete it")
    assert deletion
    assert PRECAUTIONS[kind] in before


@pytest.mark.parametrize("kind", PRECAUTIONS, ids=lambda kind: kind.kind)
def test_object_of_another_owner_is_not_to_be_deleted(kind):
    error = ForeignObject(kind, KEY, OWNER._replace(kind="MariaDB"))

    assert error.fix.startswith("Leave it to MariaDB keystone")
    assert "delete" not in error.fix.lower()
