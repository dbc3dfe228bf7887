"""Names of exported manifests are valid, unique and stable."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.core.names import dns1123_label, dns1123_subdomain
from moorage.pocketid.export.names import MAX_LENGTH, names_of, slugify

DISPLAY_NAMES = st.dictionaries(st.text(min_size=1, max_size=20), st.text(max_size=300), max_size=12)
TAKEN = st.sets(st.sampled_from(["client", "a", "wiki", "a-b"]))


@pytest.mark.slow
@given(DISPLAY_NAMES, TAKEN)
def test_names_are_valid_and_unique(display_names: dict[str, str], taken: set[str]) -> None:
    """They stay valid with the suffix of the credentials Secret."""
    found = names_of(display_names, taken, "client")
    assert found.keys() == display_names.keys()
    assert len(set(found.values()) | taken) == len(display_names) + len(taken)
    assert [name for name in found.values() if dns1123_label(name)] == []
    assert [name for name in found.values() if dns1123_subdomain(f"{name}-oidc-credentials")] == []


@given(DISPLAY_NAMES, st.text(min_size=1), st.text())
def test_adding_an_object_renames_only_those_it_collides_with(
    display_names: dict[str, str], id: str, text: str
) -> None:
    before, after = names_of(display_names, (), "client"), names_of({**display_names, id: text}, (), "client")
    shared = slugify(text, "client")
    others = display_names.keys() - {id}
    assert all(before[item] == after[item] for item in others if not before[item].startswith(shared))


def test_slugify_strips_accents_and_replaces_other_characters() -> None:
    assert slugify("Café  Größe_2", "client") == "cafe-groe-2"
    assert slugify("  --  ", "client") == "client"
    assert slugify("x" * 80, "client") == "x" * MAX_LENGTH
