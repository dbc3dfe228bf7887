"""What `lint --old` refuses, warns about and lists when the files of teams change."""

import json
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from tests.keystone.project.harness import entry, project
from tests.keystone.state.harness import directory

from moorage.apiserver.patch import merge_patch
from moorage.app.offline.lint import lint_files
from moorage.cli import init, lint
from moorage.core.pause import PAUSE, RESTORED

MEMBER = {"role": "member", "project": {"name": "optics"}}


def backend(*roles, field="roleAssignments", group="staff"):
    return merge_patch(directory(), {"spec": {"groups": [{"name": group, field: list(roles)}]}})


@pytest.fixture(autouse=True)
def _in_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write(folder, files):
    Path(folder).mkdir(exist_ok=True)
    for name, obj in files.items():
        Path(folder, f"{name}.yaml").write_text(obj if isinstance(obj, str) else yaml.safe_dump(obj))


def compare(old, new, *, prune=True):
    write("old", old)
    write("new", new)
    return lint_files(["new"], ["old"], prune=prune)


def found(result):
    """The findings, without those that the sample backend always has."""
    own = (
        item for item in result.findings if item.kind in ("KeystoneProject", "") or item.path.startswith("spec.groups")
    )
    return [(item.severity, item.path) for item in own]


@pytest.mark.parametrize(
    ("corp", "team"),
    [
        pytest.param(backend(MEMBER), project(groups=[]), id="group"),
        pytest.param(backend(MEMBER), project(groups=[entry("staff", "reader")]), id="demotion"),
        pytest.param(backend(MEMBER), None, id="file"),
        pytest.param(backend(MEMBER, field="extraRoleAssignments"), project(groups=[]), id="extra list"),
        pytest.param(backend(MEMBER, group="Stáff"), project(groups=[]), id="spelling"),
        pytest.param(backend(MEMBER), project(name="lasers", groups=[]), id="old name"),
        pytest.param(backend(MEMBER | {"project": {"name": "new"}}), project(name="new", groups=[]), id="new name"),
    ],
)
def test_removal_that_a_backend_defeats_is_refused(corp, team):
    result = compare({"corp": corp, "team": project()}, {"corp": corp} | ({"team": team} if team else {}))

    assert found(result) == [("error", "spec.groups")]
    (error,) = (item for item in result.findings if item.rule == "RoleRemains")
    lines = Path("new/corp.yaml").read_text().splitlines()
    assert f"new/corp.yaml:{lines.index('    - project:') + 1}." in error.message


def test_backend_that_is_only_in_the_old_manifests_remains_unless_it_is_pruned():
    old = {"corp": backend(MEMBER), "team": project()}

    assert not compare(old, {"team": project(groups=[])}, prune=False).valid()
    assert compare(old, {"team": project(groups=[])}).valid()


@pytest.mark.parametrize(
    "other",
    [MEMBER | {"inherited": True}, MEMBER | {"role": "reader"}, {"role": "member", "project": {"name": "lasers"}}],
)
def test_other_role_of_the_backend_does_not_stop_a_removal(other):
    corp = backend(other, field="extraRoleAssignments")

    assert found(compare({"corp": corp, "team": project()}, {"corp": corp, "team": project(groups=[])})) == []


def test_removal_from_both_files_passes():
    result = compare({"corp": backend(MEMBER), "team": project()}, {"corp": backend(), "team": project(groups=[])})

    assert (found(result), [role.change for role in result.roles]) == ([], ["removed"])


def test_move_to_a_project_is_no_removal():
    both = {"corp": backend(MEMBER), "team": project(mode="Adopt")}

    first = compare({"corp": backend(MEMBER)}, both)
    assert (found(first), first.roles) == ([], ())
    assert ["new/corp.yaml:" in note.message for note in lint_files(["new"], ()).notes] == [True]

    second = compare(both, both | {"corp": directory()})
    assert (found(second), second.roles, second.notes) == ([], (), ())


def test_backend_that_loses_more_than_the_moved_roles_is_warned_about():
    old = {"corp": backend(MEMBER, {"role": "reader", "domain": True}), "team": project()}

    assert found(compare(old, old | {"corp": directory()})) == [("warning", "spec.groups")]


def paused(annotation=PAUSE, value="true"):
    return merge_patch(project(), {"metadata": {"annotations": {annotation: value}}})


@pytest.mark.parametrize(
    ("old", "new", "expected"),
    [
        pytest.param(project(), project(groups=None), [("warning", "spec.groups")], id="lost groups"),
        pytest.param(project(), project(groups=[]), [], id="no groups"),
        pytest.param(project(name="Lab"), project(), [("warning", "spec.name")], id="lost name"),
        pytest.param(project(name="optics"), project(), [], id="lost default name"),
        pytest.param(project(name="Lab"), project(name="optics"), [], id="rename"),
        pytest.param(project(), project(name="finance", mode="Adopt"), [("warning", "spec.mode")], id="adoption"),
        pytest.param(project(), paused(), [("error", f"metadata.annotations[{PAUSE}]")], id="pause"),
        pytest.param(project(), paused(RESTORED), [("error", f"metadata.annotations[{RESTORED}]")], id="restored"),
        pytest.param(project(), paused(value="false"), [], id="no pause"),
        pytest.param(paused(), paused(), [], id="old pause"),
        pytest.param(project(), "", [("error", "")], id="emptied"),
        pytest.param(project(), "# kind: KeystoneProject\n", [("error", "")], id="commented out"),
    ],
)
def test_edit_of_a_teams_file(old, new, expected):
    assert found(compare({"team": old}, {"team": new})) == expected


def test_removed_team_passes_strict():
    result = compare({"team": project(), "other": project("other")}, {"other": project("other")})

    assert result.valid(strict=True)
    assert ["disables the project" in note.message for note in result.notes] == [True]


@pytest.mark.parametrize("file", ["team", "lasers"])
def test_team_that_is_renamed_by_its_resource_is_told_about_spec_name(file):
    result = compare({"team": project()}, {file: project("lasers")})

    assert ("warning", "metadata.name") in found(result)
    assert all("spec.name" in item.message for item in result.findings)


def test_another_team_may_arrive_as_one_leaves():
    assert found(compare({"team": project()}, {"lasers": project("lasers", groups=[entry("guests")])})) == []


def test_second_resource_for_a_removed_ones_project_is_told_the_order():
    (error,) = compare({"team": project()}, {"lab": project("lab", name="optics", mode="Adopt")}).findings

    assert "remove it first, and add this one with mode: Adopt" in error.message


def test_edited_reference_speaks_of_a_project():
    (error,) = compare({"team": project()}, {"team": project(keystoneRef={"name": "cloud"})}).findings[:1]

    assert "a project cannot move" in error.message


def test_settings_are_listed_in_both_formats():
    old = project(quotas={"volume": {"gigabytes_nvme": 100}, "compute": {"cores": 8, "ram": 1}})
    new = project(name="Lab", quotas={"compute": {"cores": -1, "ram": 1}}, volumeTypes=["nvme"], enabled=False)
    new["spec"]["deletionPolicy"] = "Delete"
    compare({"team": old}, {"team": new, "lasers": project("lasers", quotas={"network": {"router": 2}})})

    text, wire = (
        CliRunner().invoke(lint.command, ["new", "--old", "old", "--strict", "-o", form]) for form in ("text", "json")
    )

    assert (text.exit_code, wire.exit_code) == (0, 0)
    rows = json.loads(wire.stdout)["settings"]
    assert {row["path"]: (row["before"], row["after"]) for row in rows} == {
        "spec.quotas.network[router]": (None, 2),
        "spec.name": ("optics", "Lab"),
        "spec.enabled": (None, False),
        "spec.deletionPolicy": (None, "Delete"),
        "spec.quotas.volume[gigabytes_nvme]": (100, None),
        "spec.quotas.compute[cores]": (8, -1),
        "spec.volumeTypes": (None, ["nvme"]),
    }
    assert text.stdout.count(": changed ") == len(rows)
    assert "100 -> (not set); the limit stays if it is below the cloud's default" in text.stdout


def test_new_project_in_a_subfolder_finds_its_keystone():
    keystone = {"apiVersion": "v1", "kind": "ExternalKeystone", "metadata": directory()["metadata"] | {"name": "cloud"}}
    write("cloud", {"keystone": keystone, "corp": merge_patch(directory(), {"spec": {"domain": {"name": "campus"}}})})

    done = CliRunner().invoke(init.command, ["project", "--name", "Équipe Straße", "--out", "cloud/teams"])

    spec = yaml.safe_load(Path("cloud/teams/project-equipe-strasse.yaml").read_text())["spec"]
    assert (spec["keystoneRef"], spec["domainName"]) == ({"kind": "ExternalKeystone", "name": "cloud"}, "campus")
    assert f"moorage apply {Path('cloud').resolve()} " in done.output
