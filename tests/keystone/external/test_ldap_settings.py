"""Validation and escaping of an ExternalKeystone's LDAP settings."""

import pytest
from oslo_config import cfg
from tests.keystone.external.federated import cloud
from tests.keystone.external.random_settings import accepted_settings

from moorage.app.offline.lint import lint_manifests
from moorage.keystone.backend_settings.ldap.api_config import api_config
from moorage.keystone.backend_settings.ldap.variant import validated_section
from moorage.runtime.manifests.files import Manifest


def as_keystone_reads(options):
    """Format each value with the password, as Keystone does, and read it back through oslo.config."""
    conf = cfg.ConfigOpts()
    conf.register_opts([cfg.StrOpt(name) for name in options], "ldap")
    for name, value in options.items():
        conf.set_override(name, value if name == "password" else value % {"password": options["password"]}, "ldap")
    return dict(conf.ldap)


@pytest.mark.parametrize("seed", range(3))
def test_api_values_are_read_back_exactly(seed):
    for backend, inputs in accepted_settings(seed, "API", 100):
        values = validated_section(backend, inputs)
        read = as_keystone_reads(api_config(values)["ldap"])
        assert read | {"url": read["url"].rstrip("/")} == values


@pytest.mark.parametrize("values", [{"page_size": "many"}, {"randomize_urls": "true"}, {"user_allow_create": "false"}])
def test_api_config_refuses_unvalidated_values(values):
    with pytest.raises(ValueError, match="validated"):
        api_config({"url": "ldap://a", **values})


def test_starttls_has_its_own_connection_pool():
    urls = {api_config({"url": "ldap://a/", "use_tls": value})["ldap"]["url"] for value in ("true", "false")}
    assert urls == {"ldap://a", "ldap://a/"}


def error_paths(*objects):
    findings = lint_manifests([Manifest("", at, obj) for at, obj in enumerate(objects)], ()).findings
    return [finding.path for finding in findings if finding.severity == "error"]


def ldap_backend(extra, **ldap):
    settings = {"url": "ldap://a.test", "bindCredentialsSecretRef": {"name": "bind"}, "suffix": "dc=a"}
    spec = {
        "keystoneRef": {"name": "cloud", "kind": "ExternalKeystone"},
        "domain": {"name": "corp"},
        "type": "LDAP",
        "ldap": settings | {"users": {"treeDN": "dc=a"}} | ldap,
        "extraOptions": extra,
    }
    return cloud() | {"kind": "KeystoneIdentityBackend", "spec": spec}


@pytest.mark.parametrize(
    ("domain_config", "extra", "ldap", "path"),
    [
        ("Files", {"tls_req_cert": "allow"}, {}, "spec.extraOptions[tls_req_cert]"),
        ("Files", {"tls_cacertdir": "/etc/ssl/certs"}, {}, "spec.extraOptions[tls_cacertdir]"),
        ("Files", {"debug_level": "4095"}, {}, "spec.extraOptions[debug_level]"),
        ("Files", {"use_tls": "true"}, {}, "spec.ldap.url"),
        ("Files", {}, {"url": "ldap://a.test,ldaps://b.test"}, "spec.ldap.url"),
        ("API", {"connection_timeout": "5"}, {}, "spec.extraOptions[connection_timeout]"),
        ("API", {"made_up": "5"}, {}, "spec.extraOptions[made_up]"),
        ("API", {"pool_connection_timeout": "-1"}, {}, "spec.extraOptions[pool_connection_timeout]"),
        ("API", {}, {"pool": {"enabled": False}}, "spec.ldap.pool.enabled"),
    ],
)
def test_lint_refuses_settings_that_harm_the_cloud(domain_config, extra, ldap, path):
    assert error_paths(ldap_backend(extra, **ldap), cloud(domainConfig=domain_config)) == [path]


def test_lint_warns_about_a_forgotten_kind():
    backend = ldap_backend({})
    del backend["spec"]["keystoneRef"]["kind"]
    findings = lint_manifests([Manifest("", 0, backend), Manifest("", 1, cloud())], ()).findings
    assert "spec.keystoneRef.kind" in [finding.path for finding in findings]


def test_files_accept_options_that_the_api_lacks():
    assert error_paths(cloud(), ldap_backend({"group_ad_nesting": "true"})) == []


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"authURL": "http://cloud.example.org/v3"}, "spec.authURL"),
        ({"authURL": "https://admin:secret@cloud.example.org/v3"}, "spec.authURL"),
        ({"authURL": "https://cloud.example.org:22/v3"}, "spec.authURL"),
        ({"authURL": "https://cloud.example.org/v3?x"}, "spec.authURL"),
        ({"publicEndpoint": "https://cloud example/v3"}, "spec.publicEndpoint"),
        ({"adminCredential": {}}, "spec.adminCredential"),
        ({"ldapCAFile": "ca.pem"}, "spec.ldapCAFile"),
    ],
)
def test_lint_refuses_an_unusable_keystone(spec, path):
    assert error_paths(cloud(**spec)) == [path]
