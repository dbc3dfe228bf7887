"""The roles that manifests declare: where they stand, and how a commit changes them."""

import pytest
import yaml
from tests.keystone.project.harness import entry, in_hours, project, user
from tests.keystone.state.harness import directory

from moorage.app.offline.lint import lint_files
from moorage.app.review.locations import Locations
from moorage.keystone.review.model import Place
from moorage.keystone.review.roles import NamedAssignment
from moorage.runtime.manifests.files import load

OPTICS = Place("project", "id", "optics", "corp")
SYSTEM = Place("system", "all")
KEYSTONE = project() | {"kind": "Keystone", "spec": {"bootstrap": {}}}


def write(path, *documents):
    path.write_text(yaml.safe_dump_all(documents))
    return [str(path)]


def changes(folder, old, new):
    result = lint_files(write(folder / "new.yaml", *new), write(folder / "old.yaml", *old))
    assert result.valid(), result.findings
    return [(role.change, role.assignment.split("'")[1]) for role in result.roles]


def test_lint_lists_added_and_removed_roles_with_admin_first(tmp_path):
    old = [directory("reader"), project()]
    new = [directory("reader", "admin"), project(groups=[entry("staff", "manager")])]

    assert changes(tmp_path, old, new) == [("added", "admin"), ("removed", "member"), ("added", "manager")]


def test_removed_file_removes_its_roles(tmp_path):
    assert changes(tmp_path, [directory(), project()], [directory()]) == [("removed", "member")]


def test_rename_or_a_move_to_a_teams_file_is_no_change(tmp_path):
    backend = directory()
    backend["spec"]["groups"] = [
        {"name": "staff", "roleAssignments": [{"role": "member", "project": {"name": "optics"}}]}
    ]

    assert changes(tmp_path, [project()], [project(name="photonics")]) == []
    assert changes(tmp_path, [backend], [directory(), project()]) == []


@pytest.mark.parametrize(
    ("role", "line"),
    [
        (NamedAssignment("group", "Staff", "corp", "member", "", OPTICS, inherited=False), "- member"),
        (
            NamedAssignment("group", "staff", "corp", "reader", "", Place("domain", "id", "corp"), inherited=False),
            "- domain: true",
        ),
        (NamedAssignment("group", "staff", "corp", "member", "", OPTICS, inherited=True), None),
        (NamedAssignment("group", "staff", "acme", "member", "", OPTICS, inherited=False), None),
        (
            NamedAssignment("group", "staff", "corp", "member", "", OPTICS._replace(domain="other"), inherited=False),
            None,
        ),
        (NamedAssignment("user", "staff", "corp", "member", "", OPTICS, inherited=False), None),
        (NamedAssignment("user", "admin", "Default", "admin", "", SYSTEM, inherited=False), "bootstrap: {}"),
        (NamedAssignment("user", "admin", "Default", "admin", "", OPTICS, inherited=False), None),
    ],
)
def test_assignment_is_found_at_its_line(tmp_path, role, line):
    file = tmp_path / "cloud.yaml"
    place = Locations(load(write(file, directory("reader"), project(), KEYSTONE)).manifests)(role).place

    if line is None:
        assert place == "undeclared"
    else:
        assert file.read_text().splitlines()[int(place.rpartition(":")[2]) - 1].strip() == line


def test_users_entry_is_found_with_its_end(tmp_path):
    at = in_hours(1)
    locate = Locations(load(write(tmp_path / "cloud.yaml", project(users=[user(expiresAt=at)]))).manifests)
    role = NamedAssignment("user", "robot", "Default", "member", "", OPTICS, inherited=False)

    assert locate(role).expires_at == at
    assert (
        locate(role._replace(kind="group")).place == locate(role._replace(holder_domain="corp")).place == "undeclared"
    )
