"""Protobuf request bodies are decoded, and invalid ones raise ValueError."""

import pytest

from moorage.apiserver.protobuf import decode


def field(number: int, data: bytes) -> bytes:
    """Encode a length-delimited field of less than 128 bytes."""
    return bytes([number << 3 | 2, len(data)]) + data


def config_map(metadata: bytes) -> bytes:
    return b"k8s\x00" + field(1, field(1, b"v1") + field(2, b"ConfigMap")) + field(2, field(1, metadata))


def test_text_and_negative_numbers_are_decoded() -> None:
    generation = b"\x38" + b"\xff" * 9 + b"\x01"
    assert decode(config_map(field(1, b"a") + generation))["metadata"] == {"name": "a", "generation": -1}


@pytest.mark.parametrize(
    "metadata", [b"\x0a\x05a", b"\x08\x01", b"\x0b\x0c", b"\x0f"], ids=["truncated", "number", "group", "wire type"]
)
def test_invalid_field_is_refused(metadata: bytes) -> None:
    with pytest.raises(ValueError, match="proto: "):
        decode(config_map(metadata))
