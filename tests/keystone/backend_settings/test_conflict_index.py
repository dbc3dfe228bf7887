"""The admission index finds every backend that can conflict."""

import itertools
from typing import Any

import pytest
from tests.keystone.backend import folders
from tests.keystone.backend.manifests import with_defaults

from moorage.keystone.backend_settings.compare import conflicts
from moorage.keystone.types.backend import KIND


def corpus_backends() -> list[dict[str, Any]]:
    """Every backend of the admission cases that passes the schema, with a unique name."""
    found = []
    for number, folder in enumerate(folders.cases("admission")):
        case = folders.given(folder.values[0])
        for place, obj in enumerate((case["object"], *case.get("siblings", ()))):
            whole = with_defaults(obj)
            if KIND.structural.validate(whole, None).ok:
                found.append({**whole, "metadata": {"name": f"b{number}-{place}", "namespace": "identity"}})
    return found


def conflicting_keys(mine, theirs, shared):
    """The shared keys through which `lint` compares two backends."""
    own, other = conflicts.agreements(mine), conflicts.agreements(theirs)
    return {key for key in shared if key not in own or own[key] != other.get(key)}


def test_oidc_backends_with_equal_settings_are_compared_only_if_they_collide():
    def backend(name, **changes):
        oidc = {"issuer": f"https://{name}.example.com", "identityProviderName": name, **changes}
        mappings = [{"local": [{"groups": "{0}", "domain": {"name": "shared"}}]}]
        spec = {"keystoneRef": {"name": "k"}, "type": "OIDC", "domain": {"name": name}, "oidc": oidc}
        return {"metadata": {"name": name}, "spec": {**spec, "mappings": mappings}}

    def compared(one, two):
        return bool(conflicting_keys(one, two, set(conflicts.conflict_keys(one)) & set(conflicts.conflict_keys(two))))

    assert not compared(backend("one"), backend("two"))
    for change in (
        {"issuer": "http://one.example.com/"},
        {"identityProviderName": "ONE"},
        {"sessionType": "server-cache"},
        {"oauth2Introspection": {"enabled": True}},
    ):
        assert compared(backend("one"), backend("two", **change)), change


@pytest.mark.slow
def test_conflicting_backends_share_an_index_key() -> None:
    backends = corpus_backends()
    known = [(obj, KIND.parse(obj), frozenset(conflicts.conflict_keys(obj))) for obj in backends]
    spoken = 0
    for (mine, parsed, met), (theirs, _, others_met) in itertools.permutations(known, 2):
        if list(conflicts.check(parsed, conflicts.others(mine, [theirs]))):
            spoken += 1
            assert conflicting_keys(mine, theirs, met & others_met), (mine, theirs)
    assert spoken > len(backends)


def test_ldap_backends_share_a_key_only_for_the_same_domain() -> None:
    """Otherwise each review would compare thousands of LDAP backends."""
    ldap = with_defaults(folders.given(folders.ROOT / "admission" / "09-immutable-base")["object"])

    def named(domain: str) -> frozenset[str]:
        return frozenset(conflicts.conflict_keys({**ldap, "spec": {**ldap["spec"], "domain": {"name": domain}}}))

    assert not named("one") & named("two")
    assert named("One") == named("oNE")
