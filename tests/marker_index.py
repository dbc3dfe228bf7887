"""Collect only the files that have a test for the `-m` expression, so that each worker need not import all of them.

`--write-marker-index` records the markers of every file's tests, and `--marker-index` reads them. A file that the index
does not name is always collected. CI writes the index at the start of each run, so it is never outdated.
"""

import json
from collections import defaultdict
from pathlib import Path

import pytest
from _pytest.mark.expression import Expression

_UNSELECTED = pytest.StashKey[frozenset[Path]]()


def pytest_addoption(parser):
    parser.addoption("--write-marker-index", type=Path, help="record the markers of each collected file's tests")
    parser.addoption("--marker-index", type=Path, help="skip the files in which -m selects no test, by this record")


def pytest_configure(config):
    index, expression = config.getoption("--marker-index"), config.getoption("markexpr")
    is_narrowed = index and expression
    config.stash[_UNSELECTED] = _unselected(json.loads(index.read_text()), expression) if is_narrowed else frozenset()


def _unselected(index, text):
    expression = Expression.compile(text)

    def is_selected(markers):
        return expression.evaluate(lambda name, **_: name in markers)

    return frozenset(Path(file) for file, tests in index.items() if not any(map(is_selected, tests)))


def pytest_ignore_collect(collection_path, config):
    return True if collection_path in config.stash[_UNSELECTED] else None


def pytest_collection_finish(session):
    path = session.config.getoption("--write-marker-index")
    if path is None:
        return

    index = defaultdict(list)
    for item in session.items:
        markers = sorted({marker.name for marker in item.iter_markers()})
        if markers not in index[str(item.path)]:
            index[str(item.path)].append(markers)

    path.write_text(json.dumps(index))
