"""Resource paths, owner references, digests, secret text and errors."""

import pickle

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.core.digest import content_hash, json_digest
from moorage.core.errors import InputError
from moorage.core.meta import Key, Ref, ResourceType, controlled_by, controller_of, owner_reference
from moorage.core.secret import SecretText


def test_resource_paths_match_kubernetes():
    deployments = ResourceType("apps", "v1", "Deployment", "deployments")
    assert deployments.path("a", "b", "status") == "/apis/apps/v1/namespaces/a/deployments/b/status"
    assert ResourceType("", "v1", "Namespace", "namespaces", namespaced=False).path("x", "a") == "/api/v1/namespaces/a"
    assert (deployments.api_version, deployments.group_resource) == ("apps/v1", "deployments.apps")


def test_controller_is_found_by_uid():
    owner = Ref("v1", "ConfigMap", Key("a", "x"), "u1")
    child = {"metadata": {"namespace": "a", "ownerReferences": [owner_reference(owner)]}}
    assert controller_of(child) == owner
    assert controlled_by(child, "u1")
    assert not controlled_by(child, "u2")
    assert not controlled_by({"metadata": {}}, "")


@given(st.dictionaries(st.text(min_size=1, max_size=8), st.binary(max_size=16), max_size=5))
def test_content_hash_ignores_order(data):
    backwards = dict(reversed(data.items()))
    assert content_hash(data) == content_hash(backwards)
    assert content_hash({**data, "extra": b""}) != content_hash(data) or "extra" in data


def test_content_hash_separates_keys_from_values():
    assert content_hash({"ab": b"c"}) != content_hash({"a": b"bc"})
    assert json_digest({"a": 1, "b": [2]}) == json_digest({"b": [2], "a": 1})


@pytest.mark.case("P2")
def test_secret_text_is_hidden_when_formatted():
    secret = SecretText("hunter2")
    assert "hunter2" not in f"{secret} {secret!r} {[secret]} {vars} {InputError(str(secret))}"
    assert (secret.reveal(), bool(secret), secret == SecretText("hunter2")) == ("hunter2", True, True)
    with pytest.raises(TypeError):
        pickle.dumps(secret)


def test_error_text_has_subject_cause_and_fix():
    assert str(InputError("a.yaml", "is empty", "Write something")) == "a.yaml: is empty. Write something"
