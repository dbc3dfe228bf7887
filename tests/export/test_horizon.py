"""Horizon's settings, run as Horizon runs them. tests/e2e/federation/test_horizon.py logs in with them."""

import jinja2
import pytest
import yaml
from tests.examples import EXAMPLES
from tests.export.manifests import HORIZON_FILES, LAYOUTS, TEMPLATE_TEXT, cloud, export, ldap, nfs, oidc, saml

from moorage.app.export import horizon_parts
from moorage.keystone.export import Logins
from moorage.keystone.types.external import KIND as EXTERNAL

DEFAULTS = {
    "_": str,
    "AVAILABLE_REGIONS": [],
    "OPENSTACK_KEYSTONE_DEFAULT_DOMAIN": "Default",
    "OPENSTACK_KEYSTONE_DOMAIN_CHOICES": (),
    "OPENSTACK_KEYSTONE_DOMAIN_DROPDOWN": False,
    "OPENSTACK_KEYSTONE_MULTIDOMAIN_SUPPORT": False,
    "WEBSSO_CHOICES": (),
    "WEBSSO_DEFAULT_REDIRECT": False,
    "WEBSSO_ENABLED": False,
    "WEBSSO_IDP_MAPPING": {},
    "WEBSSO_INITIAL_CHOICE": "credentials",
    "WEBSSO_KEYSTONE_URL": None,
    "WEBSSO_USE_HTTP_REFERER": True,
}
"""From openstack_auth/defaults.py of Horizon 24."""


def run(source, **earlier):
    settings = DEFAULTS | earlier
    exec(source, settings)
    return settings


def generated(domains=("ldap",), providers=(("acme", "openid"),), **spec):
    return horizon_parts.settings(Logins(EXTERNAL.parse(cloud(**spec)), frozenset(), domains, providers))


def offered(settings):
    """The label and target of each choice."""
    return [(label, settings["WEBSSO_IDP_MAPPING"].get(key, key)) for key, label in settings["WEBSSO_CHOICES"]]


def domains(settings):
    return [name for name, _ in settings["OPENSTACK_KEYSTONE_DOMAIN_CHOICES"]]


def installed(result, layout):
    """The source that the layout's tool gives to Horizon."""
    content = result.files[HORIZON_FILES[layout]].decode()
    if layout == "openstack-helm":
        return yaml.safe_load(content)["conf"]["horizon"]["local_settings_d"]["_9999_moorage"]
    if layout == "openstack-ansible":
        [(name, value)] = yaml.safe_load(content)["horizon_extra_local_settings"].items()
        return f"{name} = {value}"
    if layout == "rhoso":
        return yaml.safe_load(content)["spec"]["horizon"]["template"]["customServiceConfig"]
    return jinja2.Template(content).render() if layout == "kolla-ansible" else content


def deployed(name="keystone"):
    """A Keystone and an OIDC backend, without their Secrets."""
    keystone, backend = (
        yaml.safe_load((EXAMPLES / "keystone-oidc" / file).read_text())
        for file in ("20-keystone.yaml", "30-backend.yaml")
    )
    keystone["metadata"]["name"] = backend["spec"]["keystoneRef"]["name"] = name
    backend["metadata"]["name"] = f"{name}-sso"
    return [keystone, backend]


@pytest.mark.parametrize("layout", LAYOUTS)
def test_every_backend_is_offered(tmp_path, layout):
    documents = [cloud(publicEndpoint="https://public.example.org/identity"), *ldap(), *oidc(), *saml()]
    settings = run(installed(export(tmp_path, documents, layout), layout))
    assert offered(settings) == [
        ("Keystone Credentials", "credentials"),
        ("acme", ("acme", "openid")),
        ("corp", ("corp", "mapped")),
    ]
    assert domains(settings) == ["Default", "planetexpress"]
    assert settings["WEBSSO_KEYSTONE_URL"] == "https://public.example.org/identity/v3"
    assert (settings["WEBSSO_ENABLED"], settings["WEBSSO_USE_HTTP_REFERER"]) == (True, False)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_deployed_keystone_gives_only_horizon_settings(tmp_path, layout):
    keystone, backend = deployed()
    backend["spec"]["oidc"] |= {"identityProviderName": "credentials", "protocolID": "mapped"}
    result = export(tmp_path, [keystone, backend], layout)
    assert result.files.keys() == {HORIZON_FILES[layout]}
    assert "left out" not in result.process.stderr
    assert offered(run(installed(result, layout))) == [
        ("Keystone Credentials", "credentials"),
        ("credentials", ("credentials", "mapped")),
    ]
    assert [step for step in result.report["steps"] if "https://127.0.0.30:9443/." in step]


def test_steps_name_the_missing_keystone_fields(tmp_path):
    keystone, backend = deployed()
    keystone["spec"]["federation"]["trustedDashboards"] = ["https://dashboard.example.org/auth/websso"]
    del keystone["spec"]["bootstrap"]["publicEndpoint"]
    first, second, *_ = export(tmp_path, [keystone, backend]).report["steps"]
    assert "spec.bootstrap.publicEndpoint" in first
    assert second.startswith("Add ")
    assert "spec.federation.trustedDashboards" in second


def test_external_keystone_takes_priority(tmp_path):
    result = export(tmp_path, [*deployed("cloud"), cloud(), *ldap()])
    settings = run(installed(result, "plain"))
    assert (domains(settings), settings["WEBSSO_ENABLED"]) == (["Default", "planetexpress"], False)
    assert "cloud-sso: note: is left out" in result.process.stderr


def test_two_deployed_keystones_are_left_out(tmp_path):
    result = export(tmp_path, [*deployed("east"), *deployed("west"), *nfs()])
    assert HORIZON_FILES["plain"] not in result.files
    assert result.process.stderr.count("is left out") == 2


def test_url_stays_text():
    url = f"https://example.org/{TEMPLATE_TEXT}'''\nWEBSSO_ENABLED = False #"
    source = generated(publicEndpoint=url)
    assert run(source)["WEBSSO_KEYSTONE_URL"] == f"{url}/v3"
    assert [opening for opening in ("{{", "{%", "{#") if opening in source] == []


def test_existing_choices_are_kept():
    settings = run(
        generated(providers=(("acme", "openid"), ("corp", "mapped"))),
        WEBSSO_ENABLED=True,
        WEBSSO_CHOICES=[("sso", "Acme Inc."), ("credentials", "Password"), ("saml2", "Campus")],
        WEBSSO_IDP_MAPPING={"sso": ("acme", "openid")},
        WEBSSO_INITIAL_CHOICE="sso",
        WEBSSO_KEYSTONE_URL="https://login.example.org/v3",
    )
    assert offered(settings) == [
        ("Acme Inc.", ("acme", "openid")),
        ("Password", "credentials"),
        ("Campus", "saml2"),
        ("corp", ("corp", "mapped")),
    ]
    assert settings["WEBSSO_INITIAL_CHOICE"] == "sso"
    assert settings["WEBSSO_KEYSTONE_URL"] == "https://login.example.org/v3"


def test_unused_websso_settings_stay_without_effect():
    settings = run(generated(), WEBSSO_DEFAULT_REDIRECT=True, WEBSSO_CHOICES=(("old", "Old"),))
    assert settings["WEBSSO_DEFAULT_REDIRECT"] is False
    assert [label for label, _ in offered(settings)] == ["Keystone Credentials", "acme"]


def test_directory_users_get_the_password_form():
    settings = run(generated(providers=()), WEBSSO_ENABLED=True, WEBSSO_CHOICES=(("saml2", "Campus"),))
    assert [target for _, target in offered(settings)] == ["credentials", "saml2"]


def test_regions_keep_their_keystones():
    settings = run(generated(), AVAILABLE_REGIONS=[("https://east/v3", "East"), ("https://west/v3", "West")])
    assert (settings["WEBSSO_KEYSTONE_URL"], settings["WEBSSO_USE_HTTP_REFERER"]) == (None, True)


def test_providers_alone_add_no_domain_field():
    assert run(generated(domains=()))["OPENSTACK_KEYSTONE_MULTIDOMAIN_SUPPORT"] is False


@pytest.mark.parametrize(
    ("default", "expected"), [("staff", ["staff", "Default", "ldap"]), ("default", ["default", "ldap"])]
)
def test_default_domain_comes_first(default, expected):
    settings = run(generated(), OPENSTACK_KEYSTONE_DEFAULT_DOMAIN=default)
    assert (settings["OPENSTACK_KEYSTONE_DOMAIN_DROPDOWN"], domains(settings)) == (True, expected)


@pytest.mark.parametrize("dropdown", [False, True])
def test_existing_domain_field_is_kept(dropdown):
    settings = run(
        generated(domains=("ldap", "staff")),
        OPENSTACK_KEYSTONE_MULTIDOMAIN_SUPPORT=True,
        OPENSTACK_KEYSTONE_DOMAIN_DROPDOWN=dropdown,
        OPENSTACK_KEYSTONE_DOMAIN_CHOICES=(("Staff", "Our staff"),),
    )
    assert (settings["OPENSTACK_KEYSTONE_DOMAIN_DROPDOWN"], domains(settings)) == (dropdown, ["Staff", "ldap"])


def test_openstack_ansible_settings_need_no_defaults(tmp_path):
    source = installed(export(tmp_path, [cloud(), *ldap(), *oidc()], "openstack-ansible"), "openstack-ansible")
    settings = {"_": str, "WEBSSO_ENABLED": True, "WEBSSO_CHOICES": (("saml2", "Own"),)}
    exec(source, settings)
    assert [label for label, _ in offered(settings)] == ["Keystone Credentials", "Own", "acme"]
    assert domains(settings) == ["Default", "planetexpress"]
