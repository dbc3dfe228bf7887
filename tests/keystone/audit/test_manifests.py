"""`--out`."""

import json

import pytest
from tests.export.kolla_folder import DOCUMENT, DOMAIN, DOMAIN_FILE, GLOBALS, ISSUER, VAULT, kolla_folder
from tests.fakes.keystone.permissive import PASSWORD, rule
from tests.keystone.audit.imported import LDAP, specs
from tests.keystone.audit.running import fill_in_and_lint
from tests.real.certificates import Authority

from moorage.app.offline.saved_documents import saved_documents

pytestmark = pytest.mark.integration


def test_manifests_describe_the_cloud(fake, run, tmp_path):
    fake.add_domain("Corp_EU", **LDAP, user_filter="(cn=5%%$$)")
    fake.add_provider("acme", rule("OIDC-preferred_username"))
    fake.add_provider("Uni", rule("MELLON_NAME_ID"), protocol="saml2")
    run("--out", "out", "--keystone", "cloud")
    found = specs(tmp_path / "out")
    cloud = found.pop("cloud")
    assert (cloud["authURL"], cloud["domainConfig"], cloud["adminCredential"]["systemScope"]) == (fake.url, "API", True)
    assert {name: spec["domain"]["name"] for name, spec in found.items()} == {
        "corp-eu": "Corp_EU",
        "acme": "acme",
        "uni": "Uni",
    }
    for spec in found.values():
        assert (spec["keystoneRef"], spec["domain"]["mode"]) == ({"name": "cloud", "kind": "ExternalKeystone"}, "Adopt")
    assert found["corp-eu"]["ldap"]["users"]["filter"] == "(cn=5%$)"
    assert found["acme"]["mappings"][0]["remote"] == [{"type": "OIDC-preferred_username"}]
    assert (found["uni"]["saml"]["identityProviderName"], found["uni"]["saml"]["protocolID"]) == ("Uni", "saml2")
    assert not any(PASSWORD in file.read_text() for file in (tmp_path / "out").iterdir())


@pytest.mark.parametrize("option", ["--current", "--domain-files"])
def test_domain_file_becomes_a_backend(fake, run, tmp_path, option):
    fake.add_domain("corp")
    (tmp_path / "ca.pem").write_bytes(Authority().pem)
    ldap = LDAP | {"password": "bind", "use_tls": "true", "tls_cacertfile": str(tmp_path / "ca.pem")}
    text = "[identity]\ndriver = ldap\n[ldap]\n" + "\n".join(map(" = ".join, ldap.items()))
    (tmp_path / "keystone.corp.conf").write_text(text)

    run("--out", "out", "--directories=none", option, "keystone.corp.conf")

    found = specs(tmp_path / "out")
    assert (found["keystone"]["domainConfig"], found["keystone"]["ldapCAFile"]) == ("Files", ldap["tls_cacertfile"])
    assert found["corp"]["ldap"]["url"] == LDAP["url"]
    assert "ca.crt: |\n" in (tmp_path / "out/corp.secrets.yaml").read_text()


def test_filled_in_manifests_pass_lint(fake, run, tmp_path):
    fake.add_domain("corp", **LDAP)
    fake.add_domain("secure", **LDAP | {"url": "ldaps://ldap.example.org"}, tls_cacertfile="/etc/ssl/corp.pem")
    fake.add_provider("acme", rule("OIDC-preferred_username"))
    fake.add_provider("headers", rule("HTTP_OIDC_SUB"), remote_ids=[])
    fake.add_provider("uni", rule("MELLON_NAME_ID"), protocol="mapped")
    run("--out", "out")
    assert specs(tmp_path / "out").keys() == {"keystone", "corp", "secure", "acme", "headers", "uni"}
    assert "HTTP_" not in (tmp_path / "out/headers.yaml").read_text()
    done = fill_in_and_lint(tmp_path / "out")
    assert done.returncode == 0, done.stdout


def test_unsuitable_objects_are_skipped(fake, run, tmp_path):
    fake.add_domain("broken", **LDAP, page_size="many")
    fake.add_domain("two words", **LDAP)
    fake.add_provider("off", rule("OIDC-sub"), enabled=False)
    fake.add_provider("default", rule("OIDC-sub"), domain_id="default")
    assert run("--out", "out").stderr.count(": skipped: ") == 4
    assert specs(tmp_path / "out").keys() == {"keystone"}


def test_provider_with_two_protocols_declares_the_oidc_one(fake, run, tmp_path):
    remote_ids = ["https://a.example.org", "https://b.example.org"]
    fake.add_provider("acme", rule("OIDC-sub"), remote_ids=remote_ids)
    fake.objects["/OS-FEDERATION/identity_providers/acme/protocols/mapped"] = {"id": "mapped", "mapping_id": "acme"}

    assert "protocol mapped" in run("--out", "out").stderr

    oidc = specs(tmp_path / "out")["acme"]["oidc"]
    assert oidc["protocolID"] == "openid"
    assert oidc["issuer"] not in remote_ids


def test_conflicting_backends_leave_a_valid_folder(fake, run, tmp_path):
    domain = fake.add_domain("shared")
    for name in ("a", "b"):
        fake.add_provider(name, rule("OIDC-sub"), domain_id=domain)
    run("--out", "out")
    assert specs(tmp_path / "out").keys() == {"keystone", "a"}
    assert fill_in_and_lint(tmp_path / "out").returncode == 0


def test_similar_names_get_separate_files(fake, run, tmp_path):
    for name in ("a_b", "a.b", "keystone"):
        fake.add_domain(name, **LDAP)
    run("--out", "out")
    assert specs(tmp_path / "out").keys() == {"keystone", "keystone-2", "a-b", "a-b-2"}


def test_path_from_the_cloud_is_not_read(fake, run, tmp_path):
    (tmp_path / "ca.pem").write_bytes(Authority().pem)
    fake.add_domain("corp", **LDAP, use_tls=True, tls_cacertfile=str(tmp_path / "ca.pem"))
    run("--out", "out")
    assert specs(tmp_path / "out")["keystone"]["ldapCAFile"] == str(tmp_path / "ca.pem")
    assert "BEGIN CERTIFICATE" not in (tmp_path / "out/corp.secrets.yaml").read_text()


def test_provider_in_a_directory_domain_is_skipped_with_the_alternative(fake, run, tmp_path):
    fake.add_provider("acme", rule("OIDC-sub"), domain_id=fake.add_domain("corp", **LDAP))

    (note,) = (line for line in run("--out", "out").stderr.splitlines() if ": skipped: " in line)

    assert "identity provider acme" in note
    assert "a domain of its own" in note
    assert "user.type local" in note
    assert specs(tmp_path / "out").keys() == {"keystone", "corp"}


def test_kolla_inputs_leave_nothing_to_fill_in(fake, run, tmp_path):
    fake.add_domain("corp")
    fake.add_provider("acme", rule("OIDC-sub"), remote_ids=[ISSUER])
    authority = Authority().pem.decode()
    document = DOCUMENT | {"response_types_supported": ["id_token"], "subject_types_supported": ["public"]}
    changes = {
        "globals.yml": GLOBALS | {"kolla_copy_ca_into_containers": True},
        "certificates/ca/own.crt": authority,
        "oidc/127.0.0.1%3A1.provider": json.dumps(document),
        DOMAIN_FILE: f"{DOMAIN}use_tls = true\ntls_cacertfile = /etc/pki/tls/certs/ca-bundle.crt\n",
    }
    kolla_folder(tmp_path, changes)

    result = run("--out=out", "--directories=none", "--current=kolla", "--deployed-by=kolla-ansible")

    found = specs(tmp_path / "out")
    assert not any(text in result.stderr for text in ("fill in", "not imported", "annotate"))
    assert found["keystone"]["authMethods"] == ["password", "token", "openid", "application_credential"]
    assert "endpoints" not in found["acme"]["oidc"]
    assert list(saved_documents([str(tmp_path / "out")])) == [f"{ISSUER}/.well-known/openid-configuration"]
    assert authority.splitlines()[1] in (tmp_path / "out/corp.secrets.yaml").read_text()


@pytest.mark.parametrize(("variables", "folder"), [("", "/etc/pki/"), ("kolla_base_distro: ubuntu", "/etc/ssl/")])
def test_kolla_cloud_without_a_directory_gets_its_containers_ca_file(run, tmp_path, variables, folder):
    (tmp_path / "kolla").mkdir()
    (tmp_path / "kolla/globals.yml").write_text(variables)
    run("--out=out", "--current=kolla", "--deployed-by=kolla-ansible")

    assert specs(tmp_path / "out")["keystone"]["ldapCAFile"].startswith(folder)


def test_encrypted_kolla_variables_make_the_audit_incomplete(audit, tmp_path):
    kolla_folder(tmp_path, {"globals.yml": VAULT})
    report = audit("--current=kolla")

    assert not report["complete"]
    assert [gap["object"] for gap in report["notSeen"] if gap["id"] == "not-checked"] == ["kolla/globals.yml"]
