"""Arguments and output that users expect from other tools."""

from unittest.mock import MagicMock

import pytest
from click.testing import CliRunner
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import declare

from moorage.cli.delegation.grants import create
from moorage.cli.manage import manage_command
from moorage.core.secret import SecretText, whitespace_hint

pytestmark = pytest.mark.slow


def test_lint_names_the_line(moorage, tmp_path):
    text = "---\n---\n" + (EXAMPLE / "30-backend.yaml").read_text().replace("url: ldap", "url: wrong")
    line = text[: text.index("url: wrong")].count("\n") + 1
    (tmp_path / "a.yaml").write_text(text)

    assert f"a.yaml:{line}: KeystoneIdentityBackend" in moorage("lint", "a.yaml").stdout
    assert "-: document 1: " in moorage("lint", "-", given=text).stdout


def test_get_names_of_several_kinds(moorage, served):
    declare(served, [])
    done = moorage("-n", "openstack", "get", "keystone,idbackend", "-o", "name", "--kubeconfig", served.kubeconfig)

    assert done.stdout.split() == ["keystone/keystone", "keystoneidentitybackend/planetexpress"]


@pytest.mark.parametrize(
    ("line", "advice"),
    [
        ("delete cloud", "use -f cloud"),
        ("delete ./cloud", "use -f ./cloud"),
        ("init", "sample-directory"),
        ("get pod a -l a=b --kubeconfig absent", "give only KIND"),
        ("delegation grant create --workload ci", "openstack service grant create --workload"),
        ("delegation grant create heat --expiration 2h", "use --expires-in"),
        ("explain", "CinderBackend"),
        ("export -f cloud --out out", "the folder contains no"),
    ],
)
def test_advice(moorage, tmp_path, line, advice):
    (tmp_path / "cloud").mkdir()
    done = moorage(*line.split())

    assert done.returncode == 2
    assert advice in done.stderr


@pytest.mark.parametrize(("password", "has_hint"), [("a b", False), ("a ", True), ("a\n  ", True)])
def test_whitespace_hint(password, has_hint):
    assert bool(whitespace_hint(SecretText(password))) == has_hint


@pytest.mark.parametrize("words", ["idbackend", "idbackend -o name", "idbackend -o json", "all"])
def test_get_by_label(moorage, served, words):
    declare(served, [])

    for selector, matches in (("team!=a", True), ("team=a", False)):
        done = moorage("get", *words.split(), "-A", "-l", selector, "--kubeconfig", served.kubeconfig)
        assert (done.returncode, "planetexpress" in done.stdout) == (0, matches)


@pytest.mark.parametrize("option", ["--name", "--keystone"])
def test_manage_names_a_keystone(option):
    context = manage_command("Keystone", "", "").make_context("manage", [option, "main", "doctor"])

    assert context.params["name"] == "main"


@pytest.mark.parametrize(
    ("options", "code", "sent"),
    [
        ("--expiration 2030-03-04", 0, ["2030-03-04T00:00:00+00:00"]),
        ("--expiration 2030-03-04T09:00+02:00", 0, ["2030-03-04T09:00:00+02:00"]),
        ("--expiration 2030-03-04 --expires-in 2h", 2, []),
    ],
)
def test_grant_expiration(monkeypatch, options, code, sent):
    connect = MagicMock()
    request = connect.return_value.__enter__.return_value.request
    request.return_value = {"service_grant": {}}
    monkeypatch.setattr("moorage.delegation.admin.cloud.connect", connect)

    assert CliRunner().invoke(create, f"heat {options}").exit_code == code
    assert [call.kwargs["body"]["service_grant"]["expires_at"] for call in request.call_args_list] == sent
