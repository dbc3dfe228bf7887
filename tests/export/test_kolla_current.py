"""`--current` with kolla-ansible's configuration folder."""

import pytest
from tests.export.kolla_folder import DOMAIN, DOMAIN_FILE, ISSUER, OVERRIDE, PROVIDER, RULES, VAULT, kolla_folder

from moorage.app.export.current.kolla import secret_template
from moorage.app.export.current.kolla_federation import client_secret
from moorage.app.export.current.read import read_deployment


def read(tmp_path, changes=None):
    return read_deployment([kolla_folder(tmp_path, changes)])


def password(current):
    return current.domains["corp"].options["password"]


def test_inputs_are_enough(tmp_path):
    current = read(tmp_path)
    settings = current.oidc_config.settings(ISSUER, "acme")

    assert password(current).data == "bind-secret"
    assert settings.get("OIDCClientSecret") == 'client"secret'
    assert settings.get("OIDCResponseType") == "id_token"
    assert current.kolla.mappings[0].rules == RULES
    assert client_secret(current, ISSUER).template == "{{ acme_secret | to_json }}"
    assert not current.unchecked


@pytest.mark.parametrize("written", ['!unsafe "{{ node_config }}"', "\"{{ '{' }}{ node_config }}\""])
def test_escaped_text_is_no_template(tmp_path, written):
    value = password(read(tmp_path, {"globals.d/own.yml": f"corp_password: {written}"}))
    assert value.data == "{{ node_config }}"
    assert not value.is_unresolved()


@pytest.mark.parametrize("written", ["{{ corp_password }}", "{{ a0 | upper }}", "{{ a18 }}", "{{ unset }}", VAULT])
def test_other_expressions_stay_unresolved(tmp_path, written):
    growing = {"a0": "x" * 1000} | {f"a{i + 1}": f"{{{{ a{i} }}}}" * 9 for i in range(18)}
    assert password(read(tmp_path, {"passwords.yml": {"corp_password": written, **growing}})).is_unresolved()


def test_rendered_file_supplies_only_unresolved_values(tmp_path):
    deployed = DOMAIN.replace("{{ corp_password }}", "deployed").replace("people", "old")
    current = read(tmp_path, {"passwords.yml": VAULT, "keystone/domains/keystone.corp.conf": deployed})

    assert password(current).data == "deployed"
    assert current.domains["corp"].options["user_tree_dn"].data == "ou=people,dc=test"
    assert secret_template(current, "deployed", password(current)) == "{{ corp_password }}"


@pytest.mark.parametrize("secret", ["plain", " a$b", '"quoted"'])
def test_secret_template_gives_the_secret(tmp_path, secret):
    passwords = {"passwords.yml": {"corp_password": "old", "new": secret}}
    current = read(tmp_path, passwords)
    edited = DOMAIN.replace("{{ corp_password }}", secret_template(current, secret, password(current)))

    assert password(read(tmp_path, {**passwords, DOMAIN_FILE: edited})).data == secret
    assert secret_template(current, "unknown", password(current)) is None


def test_unknown_client_secret_does_not_hide_the_client(tmp_path):
    current = read(tmp_path, {"passwords.yml": VAULT})
    assert current.oidc_config.settings(ISSUER, "acme").get("OIDCClientID") == "keystone"
    assert secret_template(current, "any", client_secret(current, ISSUER)) == "{{ acme_secret | to_json }}"


def test_overridden_providers_are_told_apart(tmp_path):
    lists = {"moorage_identity_providers": [PROVIDER], "other_identity_providers": [{"name": "own"}]}
    current = read(tmp_path, {"globals.d/moorage-keystone.yml": lists | OVERRIDE})

    found = [(item.name, item.origin, item.in_effect) for item in current.kolla.providers]
    assert found == [("acme", "keystone", False), ("own", "other", True), ("acme", "moorage", True)]


@pytest.mark.parametrize("name", ["globals.yml", "passwords.yml"])
@pytest.mark.parametrize("content", [VAULT, "a: [", b"\x80"])
def test_unreadable_variables_are_not_checked(tmp_path, name, content):
    current = read(tmp_path, {name: content})
    assert [note.file for note in current.unread] == [str(tmp_path / "kolla" / name)]
    assert current.kolla.has_globals == (name != "globals.yml")


@pytest.mark.parametrize("secret", ["a{#b#}c", "a{%b", "a{{b}}c", "#jinja2:a"])
@pytest.mark.parametrize(("tag", "template"), [("", None), ("!unsafe", "{{ corp_password }}")])
def test_variable_that_ansible_would_change_is_not_used(tmp_path, secret, tag, template):
    current = read(tmp_path, {"passwords.yml": f"corp_password: {tag} '{secret}'"})

    assert secret_template(current, secret, None) == template
    assert secret_template(current, secret, password(current)) == template
