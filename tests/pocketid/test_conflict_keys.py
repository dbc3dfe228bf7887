"""The index keys by which admission finds siblings cover every conflict that its rules can report."""

import itertools
from importlib import import_module
from typing import Any

import pytest
from tests.keystone import folders
from tests.keystone.folders import CASES

from moorage.core.meta import JsonObject
from moorage.schema.review import Review

from .admission import BY_KIND, CASE_FOLDERS, NOW, complete

PACKAGES = {place: place.removeprefix("pocketid-").replace("client", "oidcclient") for place in CASE_FOLDERS}


def declared(place: str) -> list[JsonObject]:
    """Return the schema-valid objects of a kind's cases in one namespace, under their own names and unique ones."""
    admission, found = BY_KIND[CASE_FOLDERS[place]], []
    for number, folder in enumerate(folders.cases(CASES / place / "admission")):
        case = folders.plain(folder.values[0] / "given.yaml")
        for at, obj in enumerate((case["object"], *case.get("siblings", ()))):
            whole = complete(admission, obj)
            if admission.kind.structural.validate(whole, None).ok:
                meta = {"name": whole["metadata"]["name"], "namespace": "apps"}
                found.append({**whole, "metadata": meta})
                found.append({**whole, "metadata": {**meta, "name": f"x{number}-{at}"}})
    return found


@pytest.mark.parametrize("place", CASE_FOLDERS)
def test_conflicting_objects_share_an_index_key(place: str) -> None:
    admission = BY_KIND[CASE_FOLDERS[place]]
    rules: Any = import_module(f"moorage.pocketid.{PACKAGES[place]}.admission")
    meets = admission.meets
    assert meets is not None
    known = [(obj, admission.kind.parse(obj), frozenset(meets(obj))) for obj in declared(place)]
    conflicts = 0
    for (mine, parsed, keys), (theirs, _, other_keys) in itertools.permutations(known, 2):
        if list(rules.siblings(parsed, Review("CREATE", mine, None, (theirs,), NOW))):
            conflicts += 1
            assert keys & other_keys, (mine, theirs)
    assert conflicts


def test_unrelated_clients_share_no_index_key() -> None:
    """This keeps admission fast in a namespace with thousands of clients."""
    meets = BY_KIND["PocketIDOIDCClient"].meets
    assert meets is not None

    def of(called: str, **spec: str) -> frozenset[str]:
        return frozenset(meets({"metadata": {"name": called}, "spec": spec}))

    assert not of("one") & of("two")
    assert of("one", name="Wiki") & of("two", name="Wiki")
    assert of("one", clientID="wiki") & of("two", clientID="wiki")
