"""The fast JSON encoder and decoder agree with the standard library."""

import json
from typing import Any

import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from moorage.core import json as wire

VALUES = st.recursive(
    st.none() | st.booleans() | st.integers() | st.floats(allow_infinity=False, allow_nan=False) | st.text(),
    lambda inner: st.lists(inner, max_size=3) | st.dictionaries(st.text(), inner, max_size=3),
    max_leaves=8,
)


@settings(suppress_health_check=[HealthCheck.too_slow])  # a busy machine draws slowly
@given(VALUES)
def test_encoding_agrees_with_json(value: Any) -> None:
    sent = json.loads(wire.dumps(value))
    assert sent == value
    assert json.dumps(sent) == json.dumps(value), "key order, and integers that stay integers"


@pytest.mark.parametrize("value", ["\ud800", {"a": float("nan")}, 10**30, {1: "a"}, {"a": None, "b": float("inf")}])
def test_unusual_values_are_encoded_without_loss(value: Any) -> None:
    assert wire.dumps(value) == json.dumps(value, separators=(",", ":")).encode()


@pytest.mark.parametrize("text", ['"\\ud800"', '{"a": 1, "a": 2}', "1e400", str(2**64 - 1), str(-(2**63)), "1.0", "{}"])
def test_decoding_agrees_with_json(text: str) -> None:
    assert repr(wire.loads(text.encode())) == repr(json.loads(text))


def test_text_is_encoded_as_utf8() -> None:
    """Secrets hold such lists, so other bytes would restart the pods that read them."""
    assert wire.dumps(("https://b\u00fccher.example", "a")) == '["https://b\u00fccher.example","a"]'.encode()


def test_huge_integer_is_a_float_as_in_kubernetes() -> None:
    assert wire.loads(b"100000000000000000000") == 1e20


@pytest.mark.parametrize("text", ["", "{", "nothing", '{"a":}'])
def test_invalid_json_is_refused(text: str) -> None:
    with pytest.raises(ValueError):
        wire.loads(text.encode())


def test_non_json_value_is_not_encoded() -> None:
    with pytest.raises(TypeError):
        wire.dumps({"a": object()})
