"""`lint --upgrade` lists the lines of delegation.conf and of a DelegatableService."""

import re
import shutil

import pytest
import yaml
from click.testing import CliRunner
from tests.examples import EXAMPLES

from moorage.app.offline.lint import lint_files
from moorage.cli.lint import command

OPTIONS = [
    f"delegation.{name}" for name in ("actor_labels", "audit_retention_days", "cascade_app_cred", "grace_period")
]
CONF = "[keystone]\npassword_file = on-another-host\n[delegation]\n"
SERVICE = "delegation/heat.yaml"


@pytest.fixture
def conf(tmp_path):
    (tmp_path / "etc").mkdir()
    path = tmp_path / "etc" / "delegation.conf"
    path.write_text(CONF)
    return path


def listed(*paths):
    return {finding.path: finding.message for finding in lint_files(list(map(str, paths)), (), upgrade=True).findings}


def paths_in(*paths):
    return list(listed(*paths))


def test_options_are_listed_until_they_are_written(conf):
    result = CliRunner().invoke(command, ["--upgrade", "--strict", str(conf)])

    assert result.exit_code == 1
    assert re.findall(rf"(?m)^{conf}: warning: ([\w.]+):", result.stdout) == OPTIONS

    conf.write_text(CONF + "\n".join(re.findall(r"write `(.*)`", result.stdout)))
    assert CliRunner().invoke(command, ["--upgrade", "--strict", str(conf)]).exit_code == 0


def test_file_is_found_in_a_folder_with_or_without_manifests(conf, tmp_path):
    assert paths_in(tmp_path) == OPTIONS

    shutil.copy(EXAMPLES / SERVICE, tmp_path)
    assert paths_in(tmp_path, conf) == ["spec.deletionPolicy", *OPTIONS]


def test_hidden_folder_is_skipped(conf, tmp_path):
    conf.parent.rename(tmp_path / ".old")
    shutil.copy(EXAMPLES / SERVICE, tmp_path)

    assert paths_in(tmp_path) == ["spec.deletionPolicy"]


def test_file_is_found_in_a_rendered_chart(tmp_path):
    data = {"delegation.conf": f"{CONF}actor_labels = true\n"}
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "moorage-delegation"}, "data": data}
    (tmp_path / "chart.yaml").write_text(yaml.safe_dump(config_map))

    assert paths_in(tmp_path) == OPTIONS[1:]


def test_fields_are_listed_until_they_are_written(tmp_path):
    path = tmp_path / "heat.yaml"
    manifest = yaml.safe_load((EXAMPLES / SERVICE).read_text())
    del manifest["spec"]["maxRoles"]
    path.write_text(yaml.safe_dump(manifest))

    messages = listed(path)
    assert list(messages) == ["spec.maxRoles", "spec.deletionPolicy"]

    for message in messages.values():
        manifest["spec"] |= yaml.safe_load(re.search("write `(.*)`", message)[1])
    path.write_text(yaml.safe_dump(manifest))

    assert listed(path) == {}
    assert "admin" in manifest["spec"]["maxRoles"]
