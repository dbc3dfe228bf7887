"""`moorage keystone import` on templates, harmless lines and oversized files."""

import json

import pytest
from tests.cli.test_keystone_import import BASE, PASSWORD, blocked, imported, written

from moorage.app.keystone_import import files_of
from moorage.app.lint import lint_manifests
from moorage.core.errors import InputError
from moorage.keystone.backend.ldap.options import KNOWN


def assert_not_taken(result, path):
    assert blocked(result)
    assert any(line.startswith(path) for line in result.left_out)
    assert "vault_value" not in repr([files_of({"": result}), result.left_out, result.notes])


@pytest.mark.parametrize("option", KNOWN)
def test_template_in_any_option_becomes_a_placeholder(tmp_path, option):
    assert_not_taken(imported(tmp_path, f"{BASE}use_tls = true\n{option} = {{{{ vault_value }}}}\n"), option)


@pytest.mark.parametrize("value", ["a{{vault_value}}", "{% if vault_value %}a{% endif %}", "<%= @vault_value %>"])
def test_template_in_json_becomes_a_placeholder(tmp_path, value):
    config = {"identity": {"driver": "ldap"}, "ldap": {"user": "cn=a", "password": value}}
    assert_not_taken(imported(tmp_path, json.dumps(config), "keystone.corp.json"), "password")

    rules = [{"remote": [{"type": "OIDC-g", "not_any_of": [value]}], "local": [{"user": {"name": "a"}}]}]
    assert_not_taken(imported(tmp_path, json.dumps(rules), "acme.json"), "rules[0].remote[0].not_any_of[0]")


@pytest.mark.parametrize(
    "text",
    [
        BASE + "{% if a == 1 %}user_filter = (a=b){% endif %}\n",
        "{{ ansible_managed | comment }}\n" + BASE,
        BASE.replace("= ldap\n", "= {{ driver }}\n"),
    ],
    ids=["condition", "header", "driver"],
)
def test_templated_structure_is_refused(tmp_path, text):
    with pytest.raises(InputError, match="rendered file"):
        imported(tmp_path, text)


@pytest.mark.parametrize(("password", "flags"), [("a{b}c{{", ()), ("a{{b}}", ("--literal",))])
def test_password_with_braces_is_imported(moorage, password, flags):
    text = "# {{ ansible_managed }}\n" + BASE.replace(PASSWORD, password)
    done = moorage("keystone", "import", "-", "--domain", "corp", "--out", "-", *flags, given=text)
    assert (done.returncode, password in done.stdout) == (0, True)


def test_harmless_lines_cause_no_finding(tmp_path):
    lines = """user_pass_attribute =
user_default_project_id_attribute =
group_desc_attribute =
page_size =
[identity]
domain_specific_drivers_enabled = true
[assignment]
driver = sql
"""
    result = imported(tmp_path, BASE + lines)
    assert result.left_out == []
    assert [item for item in lint_manifests(written(result), ()).findings if "extraOptions" in item.message] == []
    assert imported(tmp_path, BASE + "[assignment]\ndriver = ldap\n").left_out


@pytest.mark.parametrize(
    "text", [BASE + "a = b\n" * 200_000, '{"ldap":' * 100_000, "{" + " " * 5_000_000], ids=["long", "deep", "large"]
)
def test_excessive_file_is_refused(tmp_path, text):
    with pytest.raises(InputError, match=r"keystone\.corp\.conf"):
        imported(tmp_path, text)
