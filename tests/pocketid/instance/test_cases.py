"""Golden-file tests of the rendered children, from tests/cases/pocketid-instance/render."""

from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from tests.keystone import folders
from tests.keystone.folders import CASES

from moorage.pocketid.instance.workload.environment import env, references, secrets, variables
from moorage.pocketid.types.instance_deployment import Env

from .rendering import children, parsed

SECRET = ("the-encryption-key", "the-api-key", "of-the-database", "of-a-secret")


@pytest.mark.parametrize("folder", folders.cases(CASES / "pocketid-instance" / "render"))
def test_render(folder: Path, update_cases: bool) -> None:
    """Also check that only Secrets contain secret values."""
    rendered = children(parsed(folders.plain(folder / "given.yaml")["spec"]))
    shown = folders.text([item for item in rendered if item["kind"] != "Secret"])
    assert [text for text in SECRET if text in shown] == []
    folders.compare(folder, {"children.yaml": "---\n".join(map(folders.text, rendered))}, update=update_cases)


def declared_variables(model: Any) -> set[str]:
    """Return the environment variables that a model and its nested models declare."""
    found = set()
    for info in model.model_fields.values():
        found |= {mark.name for mark in info.metadata if isinstance(mark, Env)}
        for part in (info.annotation, *getattr(info.annotation, "__args__", ())):
            if hasattr(part, "model_fields"):
                found |= declared_variables(part)
    return found


def test_every_field_with_a_variable_reaches_the_server() -> None:
    spec = folders.plain(CASES / "pocketid-instance" / "render" / "everything" / "given.yaml")["spec"]
    instance = parsed(spec)
    declared = declared_variables(type(instance.spec))
    assert len(declared) > 60
    assert declared - {item.name for item in variables(instance.spec)} == set()
    values = secrets(instance.spec, lambda secret, key: "x")
    assert declared - {item["name"] for item in env(instance, values)} == set()
    assert {item.secret for item in references(instance.spec)} >= {"database", "s3", "mail", "ldap", "geo", "id-tls"}


TEXT = st.text(st.characters(codec="utf-8", exclude_categories=["C"]), max_size=12)


@settings(deadline=None, max_examples=50)
@given(TEXT, st.booleans())
def test_variable_references_in_user_text_are_escaped(text: str, dollar: bool) -> None:
    """Otherwise the kubelet would expand `$(STATIC_API_KEY)` in the application's name."""
    name = f"$(STATIC_API_KEY){text}" if dollar else text
    instance = parsed({"encryptionKey": {"generate": True}, "ui": {"appName": name}})
    (found,) = [item for item in env(instance, ()) if item["name"] == "APP_NAME"]
    assert "$(" not in found["value"].replace("$$", "")
    assert found["value"].replace("$$", "$") == name
