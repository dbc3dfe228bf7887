"""YAML is parsed as Kubernetes parses it, and dangerous input is refused with its position."""

import json

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.core.yaml_scalars import SCALARS

from moorage.core.yamltext import Unreadable, load, load_all

PLAIN = st.recursive(
    st.none()
    | st.booleans()
    | st.integers(-(10**9), 10**9)
    | st.text(st.characters(codec="ascii", categories=("L", "N")), max_size=8),
    lambda inner: (
        st.lists(inner, max_size=4)
        | st.dictionaries(
            st.text(st.characters(codec="ascii", categories=("L",)), min_size=1, max_size=6), inner, max_size=4
        )
    ),
    max_leaves=12,
)


def bomb(levels: int) -> str:
    """Build a document whose aliases expand to nine to the power of `levels` values."""
    lines = ["a0: &a0 [x,x,x,x,x,x,x,x,x]"]
    lines += [f"a{n}: &a{n} [{','.join([f'*a{n - 1}'] * 9)}]" for n in range(1, levels)]
    return "\n".join(lines)


@given(PLAIN)
def test_json_round_trips(value: object) -> None:
    assert list(load_all(json.dumps(value))) == [value]


@given(st.text(st.characters(exclude_categories=("Cs",)), max_size=12))
def test_escaped_json_text_round_trips(text: str) -> None:
    """JSON writes a character beyond the BMP as a surrogate pair, which YAML does not define."""
    assert list(load_all(json.dumps({"a": text, text: [text]}))) == [{"a": text, text: [text]}]


def test_surrogate_pairs_are_decoded_in_json_values() -> None:
    text = '{"a": "\\ud83d\\uDE00 \\\\ud83d\\\\ude00"}\n["\\uD83D\\ude00"]\n'
    assert list(load_all(text)) == [{"a": "\N{GRINNING FACE} \\ud83d\\ude00"}, ["\N{GRINNING FACE}"]]


def test_surrogate_pairs_are_plain_text_in_yaml() -> None:
    text = "{}\n---\n{'a': '\\ud83d\\ude00'}\n---\na: \\ud83d\\ude00\n"
    assert list(load_all(text)) == [{}, {"a": "\\ud83d\\ude00"}, {"a": "\\ud83d\\ude00"}]


@pytest.mark.parametrize(
    ("text", "why", "place"),
    [
        ('{"a": "\\ud83d"}', "invalid Unicode character escape", (1, 10)),
        ('{"a": "\\ude00\\ud83d"}', "invalid Unicode character escape", (1, 10)),
        ('{"a": "\\ud83d\\ude00 \\ud83d"}', "invalid Unicode character escape", (1, 12)),
        ('{"a":\n ["\\ud83d\\ude00", "\\ud83d\\ude00"], "b": 1, "b": 2}', "given twice", (2, 22)),
        ('{"a": "\\ud83d\\ude00",\n "b": 1, "b": 2}', "given twice", (2, 10)),
    ],
    ids=["half", "turned", "half behind a pair", "same line", "next line"],
)
def test_errors_near_surrogates_have_a_position(text: str, why: str, place: tuple[int, int]) -> None:
    """A pair counts as one column."""
    with pytest.raises(Unreadable, match=why) as caught:
        list(load_all(text))
    assert (caught.value.line, caught.value.column) == place


def test_merge_keys_can_be_overridden() -> None:
    text = "base: &b {x: 1, z: 2}\nmade: {<<: *b, z: 3}\n"
    assert next(load_all(text))["made"] == {"x": 1, "z": 3}


@pytest.mark.parametrize(("word", "read"), SCALARS.items())
def test_plain_scalars_are_parsed_like_kubectl(word: str, read: object) -> None:
    """tests/conformance/test_yaml.py checks the same table against kubectl."""
    found = next(load_all(f"k: {word}\n"))["k"]
    assert (type(found), found) == (type(read), read)


def test_boolean_keys_are_parsed_like_kubectl() -> None:
    """Users meet this with the `y` of an elliptic curve key."""
    assert next(load_all("y: 1\nn: 2\n")) == {"true": 1, "false": 2}


@pytest.mark.parametrize(
    "value",
    ["!!binary a", "!!set {a, b}", "!!omap [b: 1]", '!!bool "x"', "!!int x", "!foo bar"],
)
def test_non_json_types_are_refused_with_their_line(value: str) -> None:
    with pytest.raises(Unreadable) as refused:
        next(load_all(f"a:\n  b: {value}\n"))
    assert refused.value.line == 2


def test_binary_timestamp_and_merge_sign_values_are_text() -> None:
    assert next(load_all("[!!binary aGk=, !!timestamp 2026-01-01, <<, 0b_]")) == ["hi", "2026-01-01", "<<", "0b_"]


def test_keys_and_dates_become_text() -> None:
    assert list(load_all("1: a\ntrue: b\nwhen: 2026-01-01\n")) == [{"1": "a", "true": "b", "when": "2026-01-01"}]


@pytest.mark.parametrize(
    ("text", "why", "place"),
    [
        (bomb(9), "excessive aliasing", (7, 5)),
        ("a: &m {x: *m}", "refers to itself", (1, 4)),
        ("n: " + "9" * 5000, "a number of 5000 digits", (1, 4)),
        ("a: 1\na: 2", "key 'a' is given twice", (2, 1)),
        ("a: &x 1\nb: &x 2", "an anchor is defined twice", (2, 4)),
        ("a: b: c", "mapping values are not allowed", (1, 5)),
        ("[" * 300 + "]" * 300, "nested more than", (1, 202)),
        ("a: \x00", "character #x0000 is not allowed", (0, 0)),
        ("a: !!python/object:os.system x", "custom YAML tags", (1, 4)),
    ],
    ids=["bomb", "loop", "digits", "twice", "anchor", "syntax", "deep", "nul", "tag"],
)
def test_error_has_line_and_column(text: str, why: str, place: tuple[int, int]) -> None:
    with pytest.raises(Unreadable, match=why) as caught:
        list(load_all(text))
    assert (caught.value.line, caught.value.column) == place


def test_repeated_keys_are_reported_and_the_last_wins() -> None:
    repeated: list[str] = []
    value = load("a: 1\na: 2\nb: {c: 1, c: 2}", repeated)
    assert value == {"a": 2, "b": {"c": 2}}
    assert repeated == ['line 2: key "a" already set in map', 'line 3: key "c" already set in map']


def test_request_body_must_be_one_document() -> None:
    with pytest.raises(Unreadable, match="more than one document"):
        load("a: 1\n---\nb: 2", [])
