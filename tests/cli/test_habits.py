"""Arguments and output that users expect from other tools."""

import pytest
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import declare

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
