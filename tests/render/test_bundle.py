"""Immutable Secrets and ConfigMaps that are named by their content."""

import base64

from hypothesis import given
from hypothesis import strategies as st

from moorage.core.meta import Key, Ref
from moorage.render.bundle import BASE_LABEL, Bundle

OWNER = Ref("k/v1", "Keystone", Key("ns", "ks"), "uid-1")
DATA = st.dictionaries(st.text("abc.-", min_size=1, max_size=4), st.binary(max_size=8), max_size=4)


@given(DATA)
def test_file_order_does_not_change_the_name(data: dict[str, bytes]) -> None:
    reordered = dict(reversed(data.items()))
    assert Bundle("ks-domains", data).name == Bundle("ks-domains", reordered).name


@given(DATA, DATA)
def test_different_content_gives_a_different_name(one: dict[str, bytes], other: dict[str, bytes]) -> None:
    assert (Bundle("b", one).name == Bundle("b", other).name) is (one == other)


def test_name_is_the_base_and_eight_hex_digits() -> None:
    bundle = Bundle("ks-domains", {"a": b"1"})
    assert bundle.name == f"ks-domains-{bundle.hash}"
    assert len(bundle.hash) == 8


def test_secret_is_immutable_owned_and_labelled() -> None:
    secret = Bundle("ks-domains", {"b": b"\xff", "a": b"x"}).secret("ns", OWNER, {"app": "ks"})
    assert secret["immutable"] is True
    assert secret["metadata"]["labels"] == {"app": "ks", BASE_LABEL: "ks-domains"}
    assert secret["metadata"]["ownerReferences"][0]["uid"] == "uid-1"
    assert list(secret["data"]) == ["a", "b"]
    assert base64.b64decode(secret["data"]["b"]) == b"\xff"


def test_config_map_puts_non_text_in_binary_data() -> None:
    config_map = Bundle("ks-config", {"t": "ä".encode(), "b": b"\xff"}).config_map("ns", OWNER, {})
    assert config_map["data"] == {"t": "ä"}
    assert base64.b64decode(config_map["binaryData"]["b"]) == b"\xff"
    assert "data" not in Bundle("x", {"b": b"\xff"}).config_map("ns", OWNER, {})
