"""Messages about ordinary slips in OpenStack's configuration files."""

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
