"""Repeated definitions, hidden files and links in the manifests that commands read."""

import json
import shutil

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import call

from moorage.app.starters import STARTERS
from moorage.core.errors import InputError
from moorage.core.meta import Key
from moorage.kube.resources import CONFIG_MAPS
from moorage.runtime.manifests.files import read

pytestmark = pytest.mark.integration


def settings(role, name="roles", **metadata):
    return {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": name, **metadata}, "data": {"role": role}}


def write(file, *documents):
    file.parent.mkdir(parents=True, exist_ok=True)
    file.write_text(yaml.safe_dump_all(documents))


def roles(path, notes=None):
    return [item.object["data"]["role"] for item in read([str(path)], notes)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "lint",
        "render --out out",
        "export --out out",
        "mapping test --claim a=b",
        "plan --state state",
        "apply --state state",
        "delete --state state -f",
        *(f"{name} --kubeconfig none -f" for name in ("apply", "diff", "delete", "wait", "get", "status")),
    ],
)
def test_commands_refuse_an_old_copy(moorage, tmp_path, command):
    write(tmp_path / "cloud/roles.yaml", settings("reader"))
    write(tmp_path / "cloud/v1/roles.yaml", settings("hunter2"))

    done = moorage(*command.split(), "cloud")

    assert done.returncode == 2
    assert "cloud/roles.yaml" in done.stderr
    assert "cloud/v1/roles.yaml" in done.stderr
    assert "hunter2" not in done.stderr


@pytest.mark.parametrize(
    "documents",
    [
        [settings("a"), settings("b")],
        [settings(1), settings(True)],
        [settings("a"), settings("b", namespace="default")],
        [{"apiVersion": "v1", "kind": "List", "items": [settings("a"), settings("b")]}],
        [settings("a") | {"apiVersion": version} for version in ("x.test/v1", "x.test/v2")],
        [settings(name, namespace=name) | {"kind": "Namespace"} for name in "ab"],
    ],
    ids=["file", "types", "default-namespace", "list", "versions", "cluster-scoped"],
)
def test_different_definitions_are_refused(tmp_path, documents):
    write(tmp_path / "all.yaml", *documents)

    with pytest.raises(InputError, match="roles"):
        roles(tmp_path / "all.yaml")


@pytest.mark.parametrize("command", ["lint -", "mapping test --claim a=b -"])
def test_standard_input_is_one_path(moorage, command):
    done = moorage(*command.split(), given=yaml.safe_dump_all([settings("a"), settings("b")]))

    assert done.returncode == 2
    assert "data.role" in done.stderr


def test_equal_copies_count_once_and_namesakes_stay(tmp_path):
    namesakes = [settings("b", namespace="other"), settings("c") | {"apiVersion": "x.test/v1"}]
    write(tmp_path / "a.yaml", settings("a"), *namesakes, settings("d", name=""), settings("e", name=""))
    (tmp_path / "b.json").write_text(json.dumps(settings("a", namespace="default")), encoding="utf-16")

    assert roles(tmp_path) == list("abcde")


@pytest.mark.slow
def test_default_namespace_is_that_of_the_command(moorage, served, tmp_path):
    config = yaml.safe_load(served.kubeconfig.read_text())
    config["contexts"][0]["context"]["namespace"] = "team"
    write(tmp_path / "team", config)
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "team"}}
    write(tmp_path / "same.yaml", namespace, settings("a"), settings("b", namespace="team"))
    write(tmp_path / "two.yaml", namespace, settings("a"), settings("b", namespace="default"))

    for target in (("--kubeconfig", "team"), ("--kubeconfig", served.kubeconfig, "-n", "team")):
        assert "data.role" in moorage("apply", "same.yaml", *target).stderr

    assert moorage("apply", "two.yaml", "--kubeconfig", "team").returncode == 0
    assert stored_role(served, Key("team", "roles")) == "a"
    assert stored_role(served, Key("default", "roles")) == "b"


def stored_role(server, key):
    return call(server, lambda client: client.get(CONFIG_MAPS, key))["data"]["role"]


@pytest.mark.slow
def test_later_path_overrides_with_a_warning_and_one_write(moorage, served, tmp_path):
    write(tmp_path / "base.yaml", settings("admin", "layers"))
    write(tmp_path / "site.yaml", settings("reader", "layers"))

    done = moorage("apply", "-f", "base.yaml", "-f", "site.yaml", "--kubeconfig", served.kubeconfig)

    assert done.stdout == "configmap/layers created\n"
    assert all(word in done.stderr for word in ("warning", "base.yaml", "site.yaml"))
    assert stored_role(served, Key("default", "layers")) == "reader"

    linted = json.loads(moorage("lint", "--strict", "base.yaml", "site.yaml", "-o", "json").stdout)
    [note] = linted["notes"]
    assert linted["valid"]
    assert all(word in note["message"] for word in ("base.yaml", "site.yaml", "data.role"))
    assert "base.yaml" in moorage("render", "base.yaml", "site.yaml", "--out", "out").stderr


def test_commit_that_removes_a_copy_passes_lint(moorage, tmp_path):
    write(tmp_path / "old/a.yaml", settings("a"))
    write(tmp_path / "old/b.yaml", settings("b"))

    done = moorage("lint", "old/a.yaml", "--old", "old")

    assert done.returncode == 0
    assert "old/b.yaml" in done.stderr


def test_hidden_paths_are_read_only_if_named(tmp_path):
    for name, role in (("a.yaml", "a"), (".b.yaml", "b"), (".old/v1/c.yaml", "c")):
        write(tmp_path / name, settings(role))
    (tmp_path / ".git").mkdir()
    notes = []

    assert roles(tmp_path, notes) == ["a"]
    assert [note.file for note in notes] == [str(tmp_path / ".b.yaml"), str(tmp_path / ".old")]
    assert roles(tmp_path / ".b.yaml") == ["b"]
    assert roles(tmp_path / ".old") == ["c"]


def test_mounted_config_map_is_read_once(tmp_path):
    for version in ("old", "new"):
        write(tmp_path / f"..{version}/a.yaml", settings(version))
        write(tmp_path / f"..{version}/sub/b.yaml", settings(version, "other"))
    (tmp_path / "..data").symlink_to("..new")
    for name in ("a.yaml", "sub"):
        (tmp_path / name).symlink_to(f"..data/{name}")
    notes = []

    assert roles(tmp_path, notes) == roles(tmp_path / "..data") == ["new", "new"]
    assert notes == []


def test_links_that_are_not_read_are_reported(tmp_path):
    cloud = tmp_path / "cloud"
    write(cloud / "a.yaml", settings("a"))
    write(tmp_path / "shared/b.yaml", settings("b"))
    for name, target in (("gone.yaml", "missing"), ("loop", "."), ("shared", "../shared")):
        (cloud / name).symlink_to(target)
    notes = []

    assert roles(cloud, notes) == ["a"]
    assert [note.file for note in notes] == [str(cloud / "gone.yaml"), str(cloud / "shared")]


@pytest.mark.slow
def test_starters_leave_a_folder_readable(moorage, tmp_path):
    namespace = {"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "openstack", "labels": {"a": "b"}}}
    write(tmp_path / "cloud/namespace.yaml", namespace)

    results = {name: moorage("init", name, "--out", "cloud") for name in STARTERS}

    assert {name for name, done in results.items() if done.returncode} == {"active-directory", "freeipa"}
    assert "ldap-corp.yaml" in results["freeipa"].stderr
    assert moorage("init", "freeipa", "--out", "cloud", "--name", "ipa").returncode == 0
    assert namespace in [item.object for item in read([str(tmp_path / "cloud")])]


def test_starter_ignores_a_hidden_service(moorage, tmp_path):
    shutil.copy(EXAMPLE / "20-keystone.yaml", tmp_path / ".old.yaml")
    moorage("init", "externalkeystone", "--out", ".")

    moorage("init", "ldap", "--out", ".")

    assert read([str(tmp_path / "ldap-corp.yaml")])[-1].object["spec"]["keystoneRef"]["name"] == "cloud"


def test_each_example_is_readable():
    for folder in EXAMPLE.parent.glob("*/"):
        read([str(folder)])
