"""The offline commands on manifests for real identity providers and directories."""

import json
from pathlib import Path

import pytest
import yaml

INPUTS = Path(__file__).with_name("providers")
UID = "urn:oid:0.9.2342.19200300.100.1.1"


@pytest.fixture
def edited(tmp_path):
    """Copy an input after `change` has edited the specs of its first and last documents."""

    def edit(name, change):
        documents = list(yaml.safe_load_all((INPUTS / f"{name}.yaml").read_text()))
        change(documents[0]["spec"], documents[-1]["spec"])
        path = tmp_path / "edited.yaml"
        path.write_text(yaml.safe_dump_all(documents))
        return path

    return edit


@pytest.fixture
def predict(moorage):
    def run(file, *claims, more=()):
        words = [word for claim in claims for word in ("--claim", claim)]
        done = moorage("mapping", "test", file, *words, *more, "-o", "json")
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    return run


def rendered(moorage, tmp_path, file, pattern):
    done = moorage("render", file, "--out", tmp_path / "out")
    assert done.returncode == 0, done.stderr
    (path,) = (tmp_path / "out").rglob(pattern)
    return path.read_text()


def groups(result):
    return [group["name"] for group in result["group_names"]]


@pytest.mark.parametrize("name", ["idp-name-with-dot", "issuer-over-64", "regex-with-whitelist"])
def test_lint_accepts(moorage, name):
    done = moorage("lint", INPUTS / f"{name}.yaml")
    assert "0 errors, 0 warnings" in done.stdout + done.stderr


def test_lint_admits_a_project_in_another_domain(moorage):
    assert "0 errors, 0 warnings" in moorage("lint", INPUTS / "mapping-schema-2.yaml").stdout


@pytest.mark.parametrize(
    ("name", "status", "fix"),
    [
        ("claim-name-no-hint", 1, "write HTTP_OIDC_EMAIL"),
        ("saml-uri-attribute-names", 1, "attributeAliases"),
        ("expired-inline-metadata-lint", 0, "2020-01-01"),
        ("invert-without-default", 1, "user_enabled_default"),
        ("passphrase-exec", 0, "starts with exec:"),
    ],
)
def test_lint_names_the_fix(moorage, name, status, fix):
    done = moorage("lint", INPUTS / f"{name}.yaml")
    assert done.returncode == status
    assert fix in done.stdout
    assert "abcdef" not in done.stdout


@pytest.mark.parametrize("name", [".", "..", ".hidden", "a/b"])
def test_a_provider_name_cannot_leave_its_path(moorage, edited, name):
    done = moorage("lint", edited("idp-name-with-dot", lambda _, spec: spec["oidc"].update(identityProviderName=name)))
    assert done.returncode == 1
    assert "spec.oidc.identityProviderName" in done.stdout


@pytest.mark.parametrize(
    ("tag", "size", "warns"),
    [
        ("2025.2", "500", True),
        ("29.0.0", "500", True),
        ("29.0.0", "0", False),
        ("30.0.0", "500", False),
        ("latest", "500", False),
    ],
)
def test_paging_warns_before_keystone_30(moorage, edited, tag, size, warns):
    def change(keystone, backend):
        keystone["image"]["tag"] = tag
        backend["extraOptions"] = {"page_size": size}

    done = moorage("lint", edited("ldap-with-keystone", change))
    assert done.returncode == 0
    assert ("spec.extraOptions[page_size]" in done.stdout) == warns


@pytest.mark.parametrize(("declared", "sent"), [({}, "S256"), ({"pkceMethod": "none"}, None)])
def test_pkce_is_the_default(moorage, tmp_path, edited, declared, sent):
    file = edited("oidc-no-pkce", lambda _, spec: spec["oidc"].update(declared))
    assert json.loads(rendered(moorage, tmp_path, file, "*lab.conf")).get("pkce_method") == sent


@pytest.mark.parametrize(("extra", "minutes"), [({}, 720), ({"federation": {"default_authorization_ttl": "0"}}, 0)])
def test_mapped_groups_outlast_the_login(moorage, tmp_path, edited, extra, minutes):
    file = edited("federated-application-credential", lambda spec, _: spec.update(extraConfig=extra))
    assert f"default_authorization_ttl = {minutes}\n" in rendered(moorage, tmp_path, file, "keystone.conf")


def test_a_group_containing_name_is_refused_with_a_fix_that_works(moorage, predict, edited):
    claims = ("sub=ann", "groups=eng;tournament")
    error = predict(INPUTS / "group-containing-name.yaml", *claims)["error"]
    assert error["code"] == 401
    assert "'tournament'" in error["message"]
    assert "'^.*name.*$'" in error["message"]
    fix = {"regex": True, "blacklist": ["^.*name.*$"]}
    fixed = edited("group-containing-name", lambda _, spec: spec["mappings"][0]["remote"][1].update(fix))
    assert groups(predict(fixed, *claims)) == ["eng"]
    assert "warning:" not in moorage("lint", fixed).stdout


def test_a_declared_group_containing_name_warns(moorage, edited):
    done = moorage(
        "lint", edited("group-containing-name", lambda _, spec: spec["groups"].append({"name": "namespace-admins"}))
    )
    assert "warning: spec.mappings[0].local[1].groups" in done.stdout


def test_a_slow_regex_in_a_whitelist_is_refused(moorage, edited):
    file = edited(
        "regex-with-whitelist", lambda _, spec: spec["mappings"][0]["remote"][1].update(whitelist=["^(a+)+$"])
    )
    assert "error: spec.mappings[0].remote[1].whitelist[0]" in moorage("lint", file).stdout


def test_schema_2_keeps_the_user_and_other_projects_in_the_backends_domain(predict, edited):
    def change(_, spec):
        local = spec["mappings"][0]["local"]
        local[1]["projects"].append({"name": "own", "roles": [{"name": "member"}]})
        local.append({"groups": "eng", "domain": {"name": "elsewhere"}})

    result = predict(edited("mapping-schema-2", change), "sub=ann")
    assert result["user"]["domain"] == {"name": "lab"}
    assert [project["domain"]["name"] for project in result["projects"]] == ["tenants", "lab"]


def test_keystones_json_of_schema_2_needs_a_domain_for_each_project(predict, tmp_path):
    local = [{"user": {"name": "{0}", "domain": {"name": "d"}}, "projects": [{"name": "p", "roles": []}]}]
    rules = [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": local}]
    for version, fails in (("1.0", False), ("2.0", True)):
        (tmp_path / "m.json").write_text(json.dumps({"rules": rules, "schema_version": version}))
        assert bool(predict("m.json", "sub=ann")["error"]) == fails


def test_a_native_claim_name_gets_its_spelling(predict, tmp_path):
    rules = [{"remote": [{"type": "OIDC-email"}], "local": [{"user": {"name": "{0}"}}]}]
    (tmp_path / "m.json").write_text(json.dumps(rules))
    (note,) = predict("m.json", "OIDC-email=ann@example.org")["notes"]
    assert note.endswith("write HTTP_OIDC_EMAIL")


def test_another_audience_is_refused(predict):
    file = INPUTS / "issuer-over-64.yaml"
    assert predict(file, "sub=ann", "aud=x;keystone")["error"] is None
    assert predict(file, "sub=ann", "aud=x")["error"]["code"] == 401


def aliased(edited, aliases):
    return edited(
        "saml-uri-attribute-names",
        lambda _, spec: spec["saml"].update(forwardAttributes=["groups"], attributeAliases=aliases),
    )


def test_an_alias_passes_a_uri_named_attribute(moorage, predict, edited):
    file = aliased(edited, {"username": UID})
    findings = json.loads(moorage("lint", file, "-o", "json").stdout)["findings"]
    assert [item["path"] for item in findings] == ["spec.mappings[0].local[0].user.id"]  # a uid can be reused
    result = predict(file, f"{UID}=ann", "urn:oid:2.5.4.3=Ann")
    assert result["user"]["name"] == "ann"
    assert "attributeAliases" in result["notes"][0]


@pytest.mark.parametrize(
    "aliases",
    [
        {UID: "username"},
        {"idp": UID},
        {"GROUPS": UID},
        {"a": UID, "b": UID},
        {"a": "groups"},
        {"a": ""},
        {"a": "x\ny"},
        {"a": "${X}"},
    ],
)
def test_an_unusable_alias_is_refused(moorage, edited, aliases):
    assert "error: spec.saml.attributeAliases" in moorage("lint", aliased(edited, aliases)).stdout


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("claims.yaml", 'sub: "0123"\ngroups: [eng, ops]\n'),
        ("claims.yml", "{sub: 0123, groups: [eng, ops]}"),
        ("claims.txt", "sub: 0123\ngroups:\n  - eng\n  - ops\n"),
        ("claims.txt", "sub: 0123\ngroups: eng;ops\nnote: a: b\n"),
    ],
)
def test_claims_are_read_as_yaml_or_lines(predict, tmp_path, name, text):
    (tmp_path / name).write_text(text)
    result = predict(INPUTS / "group-containing-name.yaml", more=("--claims", name))
    assert (result["user"]["name"], groups(result)) == ("0123", ["eng", "ops"])


@pytest.mark.parametrize("version", ["2.0", "3.0"])
def test_import_keeps_the_schema_version(moorage, tmp_path, version):
    rules = [{"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}]
    (tmp_path / "m.json").write_text(json.dumps({"rules": rules, "schema_version": version}))

    done = moorage("keystone", "import", "m.json", "--domain", "corp")

    [spec] = (item["spec"] for item in yaml.safe_load_all((tmp_path / "corp.yaml").read_text()) if "spec" in item)
    assert (done.returncode, spec["mappingSchemaVersion"]) == (0, version)


def test_import_states_the_lines_that_keep_a_clouds_behaviour(moorage, tmp_path):
    local = [
        {"user": {"name": "{0}"}, "projects": [{"name": "lab", "roles": [{"name": "member"}]}]},
        {"groups": "{1}", "domain": {"name": "Default"}},
    ]
    (tmp_path / "m.json").write_text(
        json.dumps([{"remote": [{"type": "OIDC-sub"}, {"type": "OIDC-groups"}], "local": local}])
    )

    done = moorage("keystone", "import", "m.json", "--domain", "corp")

    [spec] = (item["spec"] for item in yaml.safe_load_all((tmp_path / "corp.yaml").read_text()) if "spec" in item)
    assert (done.returncode, spec["mappingSchemaVersion"]) == (0, "1.0")
    assert [entry.get("whitelist") for entry in spec["mappings"][0]["remote"]] == [None, ["^.*$"]]


def test_imported_projects_json_grants_the_claimed_projects(moorage, predict, tmp_path):
    remote = [{"type": "OIDC-sub"}, {"type": "OIDC-projects"}]
    rules = [{"remote": remote, "local": [{"user": {"name": "{0}"}, "projects_json": "1", "domain": {"name": "corp"}}]}]
    (tmp_path / "m.json").write_text(json.dumps({"rules": rules, "schema_version": "3.0"}))
    provider = ("--issuer", "https://idp.example.org", "--client-id", "keystone")
    moorage("keystone", "import", "m.json", "--domain", "corp", *provider)
    project = {"name": "lab", "roles": [{"name": "member"}]}

    for file in ("m.json", "corp.yaml"):
        result = predict(file, "sub=ann", f"projects={json.dumps([project])}")

        assert result["projects"] == [project | {"domain": {"name": "corp"}}]
        assert "removes every direct project role" in result["notes"][-1]
