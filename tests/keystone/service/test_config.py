"""Read the rendered configuration with the real oslo.config and logging."""

import configparser
import json
import string
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, settings
from hypothesis import given as for_all
from hypothesis import strategies as st
from oslo_config import cfg
from tests.keystone.service import given

from moorage.keystone.delivery.apache.options import FederationConfig
from moorage.keystone.service.config.catalogue import misspelt_options, unknown_options
from moorage.keystone.service.config.conf import ConfigInputs, config_files, overridden, owned, sections
from moorage.openstack.config.oslo import ConfigFault

_line = st.text(st.characters(min_codepoint=32, max_codepoint=0x2FF, exclude_categories=("Cc", "Cs")), max_size=40)


def read(
    folder: Path, files: dict[str, bytes], options: dict[str, list[str]], *, multi: bool = False
) -> cfg.ConfigOpts:
    """The files as Keystone reads them: every *.conf of the folder."""
    folder.mkdir(exist_ok=True)
    for name, content in files.items():
        (folder / name).write_bytes(content)
    conf = cfg.ConfigOpts()
    for section, names in options.items():
        opts = [cfg.MultiStrOpt(name) if multi else cfg.StrOpt(name) for name in names]
        conf.register_opts(opts, group=None if section == "DEFAULT" else section)
    conf(["--config-dir", str(folder)], project="keystone", default_config_files=[])
    return conf


@pytest.mark.case("B02")
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=60, deadline=None)
@for_all(value=_line)
def test_extra_config_reads_back_as_it_was_given(tmp_path: Path, value: str) -> None:
    """`$`, `%`, quotes and edge blanks included."""
    keystone = given.keystone({"extraConfig": {"saml": {"idp_contact_name": value}}})
    try:
        files = config_files(keystone, ConfigInputs())
    except ConfigFault:
        assert any(char in value for char in "\x7f\x85\u2028\u2029")
        return
    assert read(tmp_path / "conf", files, {"saml": ["idp_contact_name"]}).saml.idp_contact_name == value


def test_operator_options_read_back_unchanged(tmp_path: Path) -> None:
    keystone = given.keystone({"logging": {"format": "json"}, "cache": {"servers": ["m:11211"]}})
    ours = owned(keystone, ConfigInputs(domains=True))
    conf = read(
        tmp_path / "conf", config_files(keystone, ConfigInputs(domains=True)), {s: [*keys] for s, keys in ours.items()}
    )
    for section, keys in ours.items():
        for key, value in keys.items():
            found = conf[key] if section == "DEFAULT" else conf[section][key]
            assert (found or "") == value, (section, key)


def test_trusted_dashboards_read_back_as_a_list(tmp_path: Path) -> None:
    urls = ["https://a.acme.test/", "https://b.acme.test/$x"]
    keystone = given.keystone({"federation": {"trustedDashboards": urls}})
    files = config_files(keystone, ConfigInputs())
    conf = read(tmp_path / "conf", files, {"federation": ["trusted_dashboard"]}, multi=True)
    assert conf.federation.trusted_dashboard == urls


def test_option_precedence() -> None:
    """From lowest to highest: plugins, the operator, extraConfig, the policy file."""
    keystone = given.keystone(
        {
            "plugins": [{"name": "p", "configSection": "token", "config": {"provider": "plugin", "extra": "plugin"}}],
            "extraConfig": {"token": {"extra": "mine"}, "oslo_policy": {"policy_file": "mine"}},
            "policyOverrides": {"rules": {"a": "!"}},
        }
    )
    found = sections(keystone, ConfigInputs())
    assert found["token"] == {"provider": "fernet", "extra": "mine"}
    assert found["oslo_policy"]["policy_file"] == "/etc/keystone/keystone.conf.d/policy.yaml"


def test_receipts_have_a_repository() -> None:
    """Without it, workers fail to start."""
    assert sections(given.keystone(), ConfigInputs())["fernet_receipts"] == {
        "key_repository": "/etc/keystone/fernet-keys"
    }


def test_domain_drivers_are_enabled_only_with_an_ldap_domain() -> None:
    assert "domain_config_dir" not in sections(given.keystone(), ConfigInputs())["identity"]
    assert (
        sections(given.keystone(), ConfigInputs(domains=True))["identity"]["domain_config_dir"]
        == "/etc/keystone/domains"
    )


FEDERATED = ConfigInputs(
    federation=FederationConfig({"openid": "HTTP_OIDC_ISS", "saml2": "HTTP_MELLON_IDP", "plugged": "HTTP_X"})
)


@pytest.mark.case("B28")
def test_federation_options_are_set_only_with_a_federated_backend(tmp_path: Path) -> None:
    keystone = given.keystone({})
    names = {"auth": ["methods"], "federation": ["sso_callback_template"]}
    names |= {section: ["remote_id_attribute"] for section in ("openid", "saml2", "plugged")}
    files = config_files(keystone, FEDERATED)
    conf = read(tmp_path / "conf", files, names)
    assert (
        conf.auth.methods == "external,password,token,oauth1,mapped,application_credential,ec2credential,openid,saml2"
    )
    assert (conf.openid.remote_id_attribute, conf.saml2.remote_id_attribute) == ("HTTP_OIDC_ISS", "HTTP_MELLON_IDP")
    assert conf.federation.sso_callback_template.removeprefix("/etc/keystone/keystone.conf.d/") in files
    assert set(config_files(keystone, ConfigInputs())) | {"sso_callback_template.html"} == set(files)
    assert not {"auth", "federation"} & set(sections(keystone, ConfigInputs()))


@pytest.mark.parametrize(
    ("tag", "running", "expected"),
    [
        ("30.0.0", None, "ec2credential,openid,saml2"),
        ("29.0.0", None, "openid,saml2"),
        ("30.0.0", "openid,saml2", "openid,saml2,ec2credential"),
        ("30.0.0", "openid,saml2,ec2credential", "openid,saml2,ec2credential"),
        ("30.0.0", "ec2credential,openid,saml2", "ec2credential,openid,saml2"),
    ],
)
def test_auth_methods_keep_their_positions(tag: str, running: str | None, expected: str) -> None:
    common = "external,password,token,oauth1,mapped,application_credential"
    facts = ConfigInputs(
        federation=FEDERATED.federation, running=f"[auth]\nmethods = {common},{running}\n" if running else ""
    )
    keystone = given.keystone({"image": {"repository": "moorage/keystone", "tag": tag}})
    assert sections(keystone, facts)["auth"] == {"methods": f"{common},{expected}"}


def test_callback_page_is_a_valid_keystone_template() -> None:
    page = config_files(given.keystone({}), FEDERATED)["sso_callback_template.html"].decode()
    filled = string.Template(page).substitute(host="https://dash.example.org/auth/websso/", token="gAAA")
    assert 'action="https://dash.example.org/auth/websso/"' in filled
    assert '<input type="hidden" name="token" value="gAAA">' in filled


@pytest.mark.case("B27")
def test_trusted_dashboard_host_is_lowercased() -> None:
    trusted = ["https://Dash.Example.org/auth/websso/", "https://dash.example.org/Auth"]
    text = config_files(given.keystone({"federation": {"trustedDashboards": trusted}}), ConfigInputs())[
        "keystone.conf"
    ].decode()
    lines = [line for line in text.splitlines() if line.startswith("trusted_dashboard")]
    assert lines == [
        "trusted_dashboard = https://dash.example.org/auth/websso/",
        "trusted_dashboard = https://dash.example.org/Auth",
    ]


def test_only_overrides_of_operator_options_are_reported() -> None:
    keystone = given.keystone(
        {"extraConfig": {"token": {"provider": "x", "expiration": "1"}, "trust": {"enabled": "x"}}}
    )
    assert overridden(keystone, ConfigInputs()) == ("[token] provider",)


def test_the_paste_file_keeps_the_order_of_filters() -> None:
    """`before` filters precede the built-in ones, and `after` filters follow them."""
    filters = [
        {"name": "one", "filterFactory": "a:b", "position": "after"},
        {"name": "two", "filterFactory": "a:b", "position": "before"},
    ]
    parser = configparser.RawConfigParser()
    parser.read_string(config_files(given.keystone({"middleware": filters}), ConfigInputs())["api-paste.ini"].decode())
    expected = "two cors sizelimit http_proxy_to_wsgi url_normalize request_id one admin_service"
    assert parser["pipeline:public_api"]["pipeline"] == expected


@for_all(st.dictionaries(_line.filter(str.strip), _line.filter(str.strip), min_size=1, max_size=5))
def test_any_policy_rules_round_trip_through_yaml(rules: dict[str, str]) -> None:
    files = config_files(given.keystone({"policyOverrides": {"rules": rules}}), ConfigInputs())
    assert yaml.safe_load(files["policy.yaml"]) == rules


def test_no_secret_is_in_the_configuration() -> None:
    """The connection URL is a placeholder. The real one is set in the environment."""
    host = {"host": "db", "database": "keystone", "secretRef": {"name": "keystone-db"}}
    text = json.dumps(
        {n: c.decode() for n, c in config_files(given.keystone({"database": host}), ConfigInputs()).items()}
    )
    assert "p@ss" not in text
    assert "mysql+pymysql://placeholder" in text


def test_the_catalogue_knows_what_the_operator_writes() -> None:
    """Every owned option is known, so that a user may override it."""
    keystone = given.keystone({"cache": {"servers": ["m:1"]}})
    ours = owned(keystone, ConfigInputs(domains=True))
    assert unknown_options(given.keystone({"extraConfig": ours})) == ()
    bad = {"token": {"expirations": "1"}}
    assert unknown_options(given.keystone({"extraConfig": bad})) == ("[token] expirations",)


@pytest.mark.parametrize("tag", ["27.0.0", "2025.2", "2026.1-r1", "2026.2", "31.0.0", "latest"])
def test_misspelt_option_is_named_for_every_tag(tag: str) -> None:
    extra = {"token": {"expiraton": "60", "expiration": "60"}}
    keystone = given.keystone({"image": {"repository": "a/b", "tag": tag}, "extraConfig": extra})
    assert list(misspelt_options(keystone)) == [("token", "expiraton", "did you mean expiration?")]


@pytest.mark.parametrize("tag", ["27.0.0", "28.0.0", "29.0.0"])
def test_older_catalogues_know_what_the_operator_writes(tag: str) -> None:
    image = {"image": {"repository": "a/b", "tag": tag}}
    ours = owned(given.keystone(image | {"cache": {"servers": ["m:1"]}}), ConfigInputs(domains=True))
    assert unknown_options(given.keystone(image | {"extraConfig": ours})) == ()
