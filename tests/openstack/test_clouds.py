"""Credentials from clouds.yaml, the OS_* variables and the terminal."""

import os
from pathlib import Path

import pytest
from tests.cli.runner import run_moorage
from tests.fakes.keystone.permissive import PASSWORD, serving
from tests.keystone.audit import running
from tests.real.glance import OpenStackClient

from moorage.core.errors import InputError
from moorage.openstack.clouds.credentials import open_cloud

pytestmark = pytest.mark.filterwarnings("ignore:Support for InfluxDB")  # openstacksdk warns even if it is unused

URL = "http://127.0.0.1:1/v3"
HORIZON = f"""clouds:
  production:
    identity_api_version: 3
    auth_type: v3password
    auth:
      auth_url: {URL}
      username: auditor
      project_name: ops
"""
COMPLETE = f"{HORIZON}      password: {PASSWORD}\n"
MISTAKES = {
    "empty entry": ("clouds:\n  production:\n", "clouds.production"),
    "other name": ("clouds:\n  staging: {}\n", "staging"),
    "not indented": ("clouds:\n  production:\n    auth:\n    username: a\n", "clouds.production.auth"),
    "list": ("clouds:\n  - production: {}\n", "clouds is not"),
    "openrc": (f"export OS_PASSWORD={PASSWORD}\n", "not a mapping"),
    "unit": (COMPLETE + "    api_timeout: 30s\n", "api_timeout"),
    "cert": (COMPLETE + "    cert: absent.pem\n", "cert absent.pem"),
    "octal": (HORIZON + "      password: 0123456\n", "auth.password"),
    "boolean": (HORIZON + "      password: yes\n", "auth.password"),
    "date": (HORIZON + "      password: 2024-13-45\n", "date"),
    "tag": (HORIZON + f"      password: !{PASSWORD}\n", ":9"),
    "template": (HORIZON + "      password: {{ secret }}\n", "template"),
    "empty project": (COMPLETE.replace(" ops", ""), "auth.project_name"),
    "misplaced": (COMPLETE + "      region_name: one\n", "auth.region_name"),
    "brace": (COMPLETE + f"    note: a{{{PASSWORD}}}\n", "stray"),
    "no scheme": (COMPLETE.replace("http://", ""), "auth_url"),
    "no user": (COMPLETE.replace(" auditor", ""), "username"),
    "pasted": (COMPLETE.replace(" auditor", "\xa0auditor"), "non-breaking space"),
    "deep": ("clouds: " + "[" * 100_000, "nest"),
    "large": ("#" * 2_000_000, "1 MiB"),
    "recursive": ("clouds: &a {production: *a}", "alias"),
}


@pytest.fixture(autouse=True)
def isolated(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith("OS_")]:
        monkeypatch.delenv(name)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("OS_CLIENT_CONFIG_FILE", "clouds.yaml")
    monkeypatch.setenv("OS_CLIENT_SECURE_FILE", "secure.yaml")
    Path("secure.yaml").touch()


def auth_of(text, name="production", encoding="utf-8"):
    Path("clouds.yaml").write_text(text, encoding)
    with open_cloud(name) as region:
        return region.auth


@pytest.mark.parametrize(("text", "named"), MISTAKES.values(), ids=MISTAKES)
def test_mistake_names_the_file_and_the_cause(text, named):
    with pytest.raises(InputError) as caught:
        auth_of(text)
    assert "clouds.yaml" in str(caught.value)
    assert named in str(caught.value)
    assert PASSWORD not in str(caught.value)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_harmless_oddities_are_accepted(encoding):
    text = HORIZON + "      password: 123456\n      user_id:\n  unfinished:\n"
    assert auth_of(text, encoding=encoding)["password"] == "123456"


def test_unknown_cloud_names_the_variable_that_chose_the_file():
    with pytest.raises(InputError, match="unset OS_CLIENT_CONFIG_FILE"):
        auth_of(HORIZON, name="other")


def test_variable_completes_the_entry(monkeypatch, caplog):
    monkeypatch.setenv("OS_PASSWORD", "a{b")
    auth = auth_of(HORIZON)
    assert (auth["password"], auth["user_domain_id"]) == ("a{b", "default")
    assert "OS_PASSWORD" not in caplog.text


def test_overriding_variable_is_named(monkeypatch, caplog):
    monkeypatch.setenv("OS_USERNAME", "other")
    assert auth_of(COMPLETE)["username"] == "other"
    assert "OS_USERNAME" in caplog.text


def test_secure_yaml_completes_the_entry():
    Path("secure.yaml").write_text("clouds: {production: {auth: {password: hidden}}}")
    assert auth_of(HORIZON)["password"] == "hidden"


def test_variables_alone_need_no_valid_file(monkeypatch):
    for name, value in (("OS_AUTH_URL", URL), ("OS_USERNAME", "amy"), ("OS_PASSWORD", PASSWORD)):
        monkeypatch.setenv(name, value)
    assert auth_of("[", name=None)["username"] == "amy"


def test_terminal_is_asked_for_the_password(monkeypatch):
    monkeypatch.setattr("sys.stdin.isatty", lambda: True)
    monkeypatch.setattr("getpass.getpass", lambda _prompt: "typed")
    assert auth_of(HORIZON)["password"] == "typed"


@pytest.mark.integration
@pytest.mark.parametrize("command", ["keystone audit", "delegation trusts", "delegation grant list"])
def test_advice_about_the_password_works(tmp_path, command):
    words = [*command.split(), "--os-cloud", "production"]
    with serving() as fake:
        Path("clouds.yaml").write_text(HORIZON.replace(URL, fake.url))
        done = run_moorage(words, tmp_path, env=running.environment(tmp_path, {}))
        assert (done.returncode, "OS_PASSWORD" in done.stderr, fake.requests) == (2, True, [])

        run_moorage(words, tmp_path, env=running.environment(tmp_path, {"OS_PASSWORD": PASSWORD}))
    assert fake.logins[0]["identity"]["password"]["user"]["password"] == PASSWORD


@pytest.mark.acceptance
@pytest.mark.parametrize(
    "variables",
    [
        {"OS_PASSWORD": "other", "OS_USERNAME": "amy", "OS_PROJECT_NAME": ""},
        {"OS_TENANT_NAME": "old", "OS_DEFAULT_DOMAIN": "corp"},
        {"OS_PROJECT_ID": "1", "OS_USER_DOMAIN_NAME": "corp"},
        {"OS_DOMAIN_NAME": "corp"},
    ],
)
def test_login_equals_that_of_openstack(tmp_path, variables):
    with serving() as fake:
        Path("clouds.yaml").write_text(COMPLETE.replace(URL, fake.url))
        OpenStackClient.install(tmp_path).run("--os-cloud", "production", "token", "issue", **variables)
        running.run(tmp_path, variables, "--os-cloud", "production")
    theirs, ours = fake.logins
    assert ours == theirs


@pytest.mark.parametrize("file", ["", "clouds: {}", COMPLETE], ids=["no file", "no entry", "entry"])
@pytest.mark.parametrize("has_variables", [False, True])
@pytest.mark.parametrize("chosen_by", [None, "--os-cloud", "OS_CLOUD"])
def test_each_combination_of_sources(file, has_variables, chosen_by, monkeypatch):
    openrc = {"AUTH_URL": URL, "AUTH_TYPE": "v3password", "USERNAME": "openrc", "PASSWORD": PASSWORD}
    for name, value in openrc.items() if has_variables else ():
        monkeypatch.setenv(f"OS_{name}", value)
    if chosen_by == "OS_CLOUD":
        monkeypatch.setenv("OS_CLOUD", "production")
    if file:
        Path("clouds.yaml").write_text(file)

    def user():
        with open_cloud("production" if chosen_by == "--os-cloud" else None) as region:
            return region.auth["username"]

    if chosen_by and file != COMPLETE:
        with pytest.raises(InputError, match="production was not found"):
            user()
    elif has_variables:
        assert user() == "openrc"
    elif file == COMPLETE:  # a file's only entry is the default
        assert user() == "auditor"
    else:
        with pytest.raises(InputError, match="Pass --os-cloud"):
            user()
