"""The rules that `lint` and the API server apply to a KeystoneProject."""

import pytest
import yaml
from tests.keystone.project.harness import KEYSTONE, entry, errors, manifest

from moorage.app.offline.lint import lint_files
from moorage.app.starters import starter_file


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"name": "admin"}, "spec.name"),
        ({"name": "Service", "mode": "Adopt"}, "spec.name"),
        ({"name": "optics "}, "spec.name"),
        ({"name": "optics\N{ROCKET}"}, "spec.name"),
        ({"groups": [entry("staff", "member", "Admin")]}, "spec.groups[0].roles[1]"),
        ({"groups": [entry("staff", "service")]}, "spec.groups[0].roles[0]"),
        ({"groups": [entry("staff", "ResellerAdmin")]}, "spec.groups[0].roles[0]"),
        ({"groups": [entry("staff"), entry("Staff", "reader")]}, "spec.groups[1].name"),
        ({"groups": [entry("staff\x00")]}, "spec.groups[0].name"),
        ({"mode": "Adopt", "deletionPolicy": "Delete"}, "spec.deletionPolicy"),
        ({"quotas": {"network": {"floating_ips": 2}}}, "spec.quotas.network[floating_ips]"),
        ({"quotas": {"compute": {"gigabytes_nvme": 2}}}, "spec.quotas.compute[gigabytes_nvme]"),
        ({"quotas": {"compute": {"cores": -2}}}, "spec.quotas.compute[cores]"),
        ({"volumeTypes": [""]}, "spec.volumeTypes[0]"),
    ],
)
def test_refusal_names_the_field(spec, path):
    assert list(errors(manifest(KEYSTONE, **spec))) == [path]


def test_lost_line_of_roles_is_refused():
    group = {"backendRef": {"name": "corp"}, "name": "staff"}

    assert list(errors(manifest(KEYSTONE, groups=[group]))) == ["spec.groups[0].roles"]
    assert errors(manifest(KEYSTONE, groups=[group | {"roles": []}])) == {}


OPTICS = manifest(KEYSTONE)
ADOPTER = manifest(KEYSTONE, "finance", mode="Adopt")
BINDING = {"apiVersion": "rbac.authorization.k8s.io/v1", "kind": "ClusterRoleBinding", "metadata": {"name": "optics"}}


@pytest.mark.parametrize(
    ("old", "new", "refused"),
    [
        pytest.param([OPTICS], {"teams/a.yaml": [manifest(KEYSTONE, groups=[])]}, False, id="edit"),
        pytest.param([OPTICS], {"teams/a.yaml": [OPTICS, ADOPTER]}, True, id="second project"),
        pytest.param([OPTICS], {"teams/a.yaml": [ADOPTER]}, True, id="another project"),
        pytest.param([OPTICS], {"teams/a.yaml": [OPTICS, BINDING]}, True, id="another kind"),
        pytest.param(
            [OPTICS],
            {"teams/a.yaml": [{"apiVersion": "v1", "kind": "List", "items": [OPTICS, BINDING]}]},
            True,
            id="list",
        ),
        pytest.param([OPTICS], {"teams/a.yaml": [OPTICS], "a.yaml": [ADOPTER]}, False, id="another file"),
        pytest.param([OPTICS, BINDING], {"teams/a.yaml": [OPTICS, BINDING]}, True, id="earlier violation"),
    ],
)
@pytest.mark.parametrize("root", ["new", "./new/", "."])
def test_teams_file_gains_no_other_resource(tmp_path, monkeypatch, old, new, refused, root):
    files = {"old/teams/a.yaml": old} | {f"new/{name}": objects for name, objects in new.items()}
    for name, objects in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(yaml.safe_dump_all(objects))
    monkeypatch.chdir(tmp_path / "new" if root == "." else tmp_path)

    result = lint_files([root], [str(tmp_path / "old")])

    assert [item.file.endswith("teams/a.yaml") for item in result.findings if item.rule == "TeamFile"] == [
        True
    ] * refused
    assert result.valid() == (not refused)


def test_unknown_quota_is_refused_with_the_known_ones():
    (message,) = errors(manifest(KEYSTONE, quotas={"compute": {"core": 1}})).values()

    assert all(key in message for key in ("cores", "instances", "ram"))


def test_resource_name_must_fit_a_project():
    assert list(errors(manifest(KEYSTONE, "admin"))) == ["metadata.name"]
    assert list(errors(manifest(KEYSTONE, "a" * 65))) == ["spec.name"]
    assert errors(manifest(KEYSTONE, "a" * 65, name="Short name")) == {}


def test_one_project_has_one_file():
    assert list(errors(manifest(KEYSTONE), manifest(KEYSTONE, "second", name="Optics"))) == ["spec.name"]
    assert errors(manifest(KEYSTONE), manifest(KEYSTONE, "second", name="optics", domainName="other")) == {}


def test_project_cannot_move():
    assert list(errors(manifest(KEYSTONE, domainName="other"), stored=[manifest(KEYSTONE)])) == ["spec.domainName"]


def test_starter_uses_the_folders_keystone_and_backend(tmp_path):
    for kind, name in (("externalkeystone", "cloud"), ("ldap", "university")):
        file, text = starter_file(kind, name, None, tmp_path)
        (tmp_path / file).write_text(text)

    file, text = starter_file("project", "optics", None, tmp_path)

    assert file == "project-optics.yaml"
    assert (
        yaml.safe_load(text)["spec"]
        == manifest(
            {"kind": "ExternalKeystone", "name": "cloud"},
            domainName="university",
            groups=[entry("optics", backend="university")],
        )["spec"]
    )


@pytest.mark.parametrize("team", ["ship_crew", "Ship Crew"])
def test_starter_keeps_the_spelling_of_the_teams_group(team):
    file, text = starter_file("project", team, None)

    spec = yaml.safe_load(text)["spec"]
    assert (file, spec["name"], spec["groups"][0]["name"]) == ("project-ship-crew.yaml", team, team)
