"""Messages about ordinary slips in OpenStack's configuration files."""

import json
import os

import pytest
from tests.cli.runner import run_moorage


def test_tab_in_clouds_yaml_is_named(tmp_path):
    (tmp_path / "clouds.yaml").write_text("clouds:\n  quay:\n\tauth: {password: hunter2}\n")
    env = os.environ | {"OS_CLIENT_CONFIG_FILE": "clouds.yaml"}
    done = run_moorage(["keystone", "audit", "--os-cloud", "quay"], tmp_path, env=env)
    assert done.returncode == 2
    assert "clouds.yaml:3: is not valid YAML: it has a tab" in done.stderr
    assert "hunter2" not in done.stderr


@pytest.mark.parametrize(
    ("value", "message"),
    [("ldap # corp", "'ldap # corp'; Keystone reads a comment"), ("ldap\n  a = hunter2", "indented")],
)
def test_unusable_driver_is_shown(moorage, value, message):
    done = moorage(
        "keystone", "import", "-", "--domain", "corp", "--out", "out", given=f"[identity]\ndriver = {value}\n"
    )
    assert done.returncode == 2
    assert message in done.stderr
    assert "hunter2" not in done.stderr


def test_import_names_an_unknown_json_key_and_a_false_space(moorage):
    ldap = {"url": "ldap://127.0.0.1", "user": "cn=Directory\xa0Manager", "password": "hunter2", "remarks": "old"}
    given = json.dumps({"identity": {"driver": "ldap"}, "ldap": ldap})
    done = moorage("keystone", "import", "-", "--domain", "corp", "--out", "out", given=given)
    assert "Keystone does not know remarks" in done.stderr
    assert "user contains a non-breaking space (U+00A0)" in done.stderr
