"""Which edits pass `lint --old --strict` with a note, and which fail it."""

import pytest
import yaml
from tests.cinder.harness import example
from tests.keystone import folders

from moorage.apiserver.patch import merge_patch
from moorage.app.offline.lint import lint_files
from moorage.runtime.manifests.offline import path_of
from moorage.schema.error_limit import MAX_SIMILAR

[NFS] = example("cinder-backends/nfs.yaml")
LDAP, OIDC = (folders.plain(folders.CASES / f"edits/{name}.yaml")["base"] for name in ("ldap", "oidc"))
FILTER = "spec.ldap.users.filter"
REMOTE = "spec.mappings[0].remote"
TYPES = "spec.volumeTypes"
NVME = {"name": "nvme", "private": True}
DIRECTORY_GROUPS = {"ldap": {"groups": {"treeDN": "ou=groups,dc=example,dc=org"}}}
NO_DIRECTORY_GROUPS = {"ldap": {"groups": None}}


def users(query):
    return {"ldap": {"users": {"filter": query}}}


def team(name="eng", claim="HTTP_OIDC_GROUPS", **condition):
    user = {"user": {"id": "{0}"}}
    group = {"group": {"name": name, "domain": {"name": OIDC["spec"]["domain"]["name"]}}}
    remote = [{"type": "HTTP_OIDC_SUB"}, {"type": claim, **(condition or {"anyOneOf": [name]})}]
    return {"mappings": [{"remote": remote, "local": [user, group]}], "groups": [{"name": name}]}


def scopes(*names):
    return team() | {"oidc": {"scopes": ["openid", *names]}}


def ca(reference):
    return team() | {"oidc": {"caBundleSecretRef": reference}}


def types(*items):
    return {"volumeTypes": list(items)}


@pytest.fixture
def lint(tmp_path):
    def run(base, old, new):
        for name, spec in (("old", old), ("new", new)):
            (tmp_path / f"{name}.yaml").write_text(yaml.safe_dump(merge_patch(base, {"spec": spec})))
        return lint_files([str(tmp_path / "new.yaml")], [str(tmp_path / "old.yaml")])

    return run


NOTED = {
    "a leaver": (LDAP, users("(a=1)"), users("(&(a=1)(!(uid=bob)))"), [FILTER]),
    "a first filter": (LDAP, users(None), users("(!(uid=bob))"), [FILTER]),
    "no groups at all": (LDAP, DIRECTORY_GROUPS, NO_DIRECTORY_GROUPS | {"groups": []}, ["spec.ldap.groups"]),
    "a group that the provider renamed": (OIDC, team(), team(anyOneOf=["engineering"]), [REMOTE]),
    "another team": (OIDC, team("eng"), team("ops"), ["spec.groups", REMOTE]),
    "an unread scope": (OIDC, scopes("groups", "phone"), scopes("groups"), ["spec.oidc.scopes"]),
    "a public CA": (OIDC, ca({"name": "ca"}), ca(None), ["spec.oidc.caBundleSecretRef"]),
    "a removed type": (NFS, types(NVME), types(), [TYPES]),
    "an opened type": (NFS, types(NVME), types(NVME | {"private": False}), [f"{TYPES}[0].private"]),
    "a first public type": (NFS, types(NVME), types(NVME, {"name": "all"}), [f"{TYPES}[1]"]),
    "a second private type": (NFS, types(NVME), types(NVME, NVME | {"name": "ssd"}), []),
    "a second public type": (NFS, types({"name": "a"}), types({"name": "a"}, {"name": "b"}), []),
}
WARNED = {
    "another filter": (LDAP, users("(a=1)"), users("(a=2)"), FILTER),
    "a lost filter": (LDAP, users("(a=1)"), users(None), FILTER),
    "lost groups": (LDAP, DIRECTORY_GROUPS, NO_DIRECTORY_GROUPS, "spec.ldap.groups"),
    "another claim": (OIDC, team(), team(claim="HTTP_OIDC_NICKNAME"), REMOTE),
    "a first pattern": (OIDC, team(), team(anyOneOf=["^eng$"], regex=True), REMOTE),
    "another pattern": (OIDC, team(anyOneOf=["^a$"], regex=True), team(anyOneOf=["^b.*$"], regex=True), REMOTE),
    "another exclusion": (OIDC, team(notAnyOf=["guests"]), team(notAnyOf=["guest"]), REMOTE),
    "an exclusion in place of a name": (OIDC, team("eng"), team("ops", notAnyOf=["guests"]), REMOTE),
    "a replaced scope that a rule reads": (OIDC, scopes("groups"), scopes("roles"), "spec.oidc.scopes"),
    "lost types": (NFS, types(NVME), {}, TYPES),
    "a lost reserve": (
        NFS,
        {"extraOptions": {"reserved_percentage": "20"}},
        {},
        "spec.extraOptions[reserved_percentage]",
    ),
}


@pytest.mark.parametrize(("base", "old", "new", "paths"), NOTED.values(), ids=NOTED)
def test_explicit_edit_passes(lint, base, old, new, paths):
    result = lint(base, old, new)

    assert result.findings == ()
    assert [path_of(note.message) for note in result.notes] == paths


@pytest.mark.parametrize(("base", "old", "new", "path"), WARNED.values(), ids=WARNED)
def test_possible_mistake_fails(lint, base, old, new, path):
    assert [(item.severity, item.path) for item in lint(base, old, new).findings] == [("warning", path)]


def test_count_of_further_notes_is_no_warning(lint):
    many = [{"name": f"T{number}"} for number in range(MAX_SIMILAR + 2)]

    result = lint(NFS, types(*many), types())

    assert (result.findings, len(result.notes)) == ((), MAX_SIMILAR + 1)
