"""`moorage keystone import` on folders, Secrets and JSON, and for an ExternalKeystone."""

import base64
import json

import pytest
import yaml

from moorage.app.export.current.read import read_deployment
from moorage.app.keystone.import_backends import ImportOptions, import_files
from moorage.core.errors import InputError
from moorage.core.unfilled import unfilled
from moorage.keystone.backend_settings.mappings.simulation import try_rules
from moorage.keystone.importing.federation import Provider

PASSWORD = "hunter2-xyzzy"
LDAP = {
    "url": "ldap://127.0.0.1",
    "user": "cn=reader,dc=example,dc=org",
    "password": PASSWORD,
    "suffix": "dc=example,dc=org",
}
INI = "[ldap]\n" + "".join(f"{name} = {value}\n" for name, value in LDAP.items()) + "[identity]\ndriver = ldap\n"
FILES = {
    "keystone.corp.conf": INI,
    "keystone.lab.json": json.dumps({"identity": {"driver": "ldap"}, "ldap": LDAP}),
    "keystone.Default.conf": "# Managed by Ansible\n\n[identity]\ndriver = sql\n",
    "keystone.sso.conf": "[identity]\ndriver = keycloak\n[keycloak]\nrealm_name = sso\n",
    "keystone.empty.json": "{}",
    "keystone.conf": "[DEFAULT]\n",
}


def imported(folder, document, name="keystone.corp.json", external=False):
    (folder / name).write_text(json.dumps(document))
    options = ImportOptions("keystone", "openstack", None, None, Provider(), external)
    (result,) = import_files([str(folder / name)], options).values()
    return result


def config(**options):
    return {"config": {"identity": {"driver": "ldap"}, "ldap": LDAP | options}}


def backends(done):
    assert done.returncode == 0, done.stderr
    return [item["spec"]["domain"]["name"] for item in yaml.safe_load_all(done.stdout) if item["kind"] != "Secret"]


def test_folder_and_wildcard_skip_other_drivers(moorage, tmp_path):
    (tmp_path / "domains/..data").mkdir(parents=True)
    for name, text in FILES.items():
        for folder in ("domains", "domains/..data"):
            (tmp_path / folder / name).write_text(text)
    for paths in (["domains"], [f"domains/{name}" for name in FILES]):
        done = moorage("keystone", "import", *paths, "--out", "-")
        assert (backends(done), done.stderr.count(": skipped: ")) == (["corp", "lab"], 4)


@pytest.mark.parametrize("names", [(), ("keystone.Default.conf", "keystone.sso.conf")])
def test_folder_without_ldap_is_refused(moorage, tmp_path, names):
    for name in names:
        (tmp_path / name).write_text(FILES[name])
    assert moorage("keystone", "import", ".").returncode == 2


@pytest.mark.parametrize("field", ["data", "stringData"])
def test_secret_gives_its_domain_files(moorage, field):
    entries = {
        name: base64.b64encode(text.encode()).decode() if field == "data" else text for name, text in FILES.items()
    }
    secret = yaml.safe_dump({"apiVersion": "v1", "kind": "Secret", field: entries})
    assert backends(moorage("keystone", "import", "-", "--out", "-", given=secret)) == ["corp", "lab"]


def test_json_values_need_not_be_text(tmp_path):
    options = {"use_pool": True, "pool_size": 27, "page_size": 100.0, "pool_retry_delay": 0.1, "user_filter": None}
    result = imported(tmp_path, config(**options, user_attribute_ignore=["email", "enabled"]))
    assert (result.left_out, result.spec["ldap"]["pool"]) == ([], {"enabled": True, "size": 27})
    extra = {"page_size": "100", "pool_retry_delay": "0.1", "user_attribute_ignore": "email,enabled"}
    assert extra.items() <= result.spec["extraOptions"].items()


@pytest.mark.parametrize(("written", "meant"), [("(a=5%%$$)", "(a=5%$)"), ("(a=%%)(b=5%)", "(a=%%)(b=5%)")])
def test_json_escapes_follow_keystone(tmp_path, written, meant):
    result = imported(tmp_path, config(user_filter=written, password="a%%b$$c"))
    assert result.spec["ldap"]["users"]["filter"] == meant
    assert result.secrets[0]["stringData"]["password"] == "a%%b$c"


@pytest.mark.parametrize(
    ("options", "path"),
    [({"password": None}, "stringData.password"), ({"user_filter": "(a=%s)"}, "spec.ldap.users.filter")],
)
def test_json_gap_becomes_a_placeholder(tmp_path, options, path):
    result = imported(tmp_path, config(**options))
    assert [found for item in (*result.secrets, result.backend) for found, _ in unfilled(item)] == [path]


@pytest.mark.parametrize(
    "document", [{"config": []}, {"ldap": PASSWORD}, config(use_tls=PASSWORD), config(password=f"${PASSWORD}")]
)
def test_bad_json_is_refused_without_quoting_it(tmp_path, document):
    with pytest.raises(InputError) as raised:
        imported(tmp_path, document)
    assert "hunter2" not in str(raised.value)


def mapping(*claims):
    return [{"remote": [{"type": claim} for claim in claims], "local": [{"user": {"name": "{0}"}}]}]


@pytest.mark.parametrize("claim", ["OIDC-preferred_username", "MELLON_eppn"])
def test_external_keeps_claim_names(tmp_path, claim):
    result = imported(tmp_path, mapping(claim), "acme.json", external=True)
    assert result.backend["spec"]["keystoneRef"] == {"name": "keystone", "kind": "ExternalKeystone"}
    assert (result.left_out, result.spec["mappings"][0]["remote"]) == ([], [{"type": claim}])


@pytest.mark.parametrize("claim", ["HTTP_OIDC_EMAIL", "REMOTE_USER"])
def test_external_blocks_other_names(tmp_path, claim):
    result = imported(tmp_path, mapping("OIDC-sub", claim), "acme.json", external=True)
    assert result.left_out
    assert "spec.mappings[0].remote[1].type" in dict(unfilled(result.backend))


@pytest.mark.parametrize(
    ("directives", "expected"),
    [
        ("OIDCRemoteUserClaim preferred_username@", "ann@id.example.org/realm"),
        ("OIDCRemoteUserClaim preferred_username", "ann"),
        ("", "2@id.example.org/realm"),
        ("OIDCRemoteUserClaim email ^(.*)@", None),
        ("AuthType oauth20\nOIDCOAuthVerifyJwksUri https://id.example.org/keys", None),
        (None, None),
    ],
)
def test_remote_user_keeps_its_value_or_becomes_a_placeholder(tmp_path, directives, expected):
    site = tmp_path / "site.conf"
    discovery = "https://id.example.org/realm/.well-known/openid-configuration"
    site.write_text(f"OIDCProviderMetadataURL {discovery}\nOIDCClientID keystone\n{directives}\n")
    current = read_deployment([] if directives is None else [site])
    (tmp_path / "sso.json").write_text(json.dumps(mapping("REMOTE_USER")))

    options = ImportOptions("keystone", "openstack", None, "sso", Provider("oidc"), current=current)
    (result,) = import_files([str(tmp_path / "sso.json")], options).values()

    is_unfilled = "spec.mappings[0].remote[0].type" in dict(unfilled(result.backend))
    assert is_unfilled is (expected is None)
    if expected:
        login = try_rules(result.spec["mappings"], {"sub": "2", "preferred_username": "ann"})
        assert login.mapped.user["name"] == expected
