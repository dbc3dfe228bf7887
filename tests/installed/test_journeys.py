"""What a new user does first, with the newest and with the oldest dependencies that pip may choose."""

import json

import pytest
import yaml
from tests.docs.commands import blocks
from tests.real.login import DEFAULT_DOMAIN, login_body

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

[README] = blocks("README.md", "Run your own")
DATA = ".local/share/moorage"
UP = README.splitlines()[0]
STOP = "moorage down\n"
LOGIN = """curl -sS --fail-with-body http://127.0.0.1:5000/v3/auth/tokens --json '{"auth": {
  "identity": {"methods": ["password"], "password": {"user": {"name": "fry", "password": "fry", "domain": {"name": "planetexpress"}}}},
  "scope": {"project": {"name": "delivery", "domain": {"name": "planetexpress"}}}}}'"""
START = README + LOGIN


def user_of(output):
    return json.loads(output.splitlines()[-1])["token"]["user"]


def saved_credentials(shell):
    shell(f"moorage keystone credentials --out moorage-clouds.yaml --kubeconfig {DATA}/kubeconfig")
    return (shell.home / "moorage-clouds.yaml").read_text()


def post(shell, path, body):
    (shell.home / "body.json").write_text(json.dumps(body))
    return shell(f"curl -sS http://127.0.0.1:5000/v3/{path} --json @body.json")


def admin_login(shell, password):
    body = login_body("admin", password, DEFAULT_DOMAIN)
    return json.loads(post(shell, "auth/tokens", body).splitlines()[-1])


@pytest.mark.acceptance
def test_one_file_onboards_a_team_and_the_review_shows_it(shell):
    login = LOGIN.replace('"delivery"', '"ship_crew"')
    shell(f"{README}moorage init project --name ship_crew --out ~/cloud\nmoorage apply --wait -f ~/cloud")
    assert user_of(shell(login))["name"] == "fry"

    saved_credentials(shell)
    review = "moorage keystone review --os-cloud moorage -f cloud --project ship_crew --user fry -o html"
    assert "cloud/project-ship-crew.yaml" in shell(f"OS_CLIENT_CONFIG_FILE=moorage-clouds.yaml {review}")


def test_readme_login_survives_a_restore(shell):
    fry = user_of(shell(START))
    assert (fry["name"], fry["domain"]["name"]) == ("fry", "planetexpress")

    shell(f"moorage backup backup.tar.gz\n{STOP}moorage restore backup.tar.gz --data restored")
    assert user_of(shell(f"{UP} --data restored\n{LOGIN}")) == fry


@pytest.mark.acceptance
def test_readme_login_survives_a_repeat_a_restart_and_a_restore(shell):
    own_clouds = shell.home / "clouds.yaml"
    own_clouds.write_text("clouds: {prod: {}}")

    fry = user_of(shell(START))
    credentials = saved_credentials(shell)
    assert (fry["name"], fry["domain"]["name"]) == ("fry", "planetexpress")

    assert user_of(shell(START)) == fry
    assert saved_credentials(shell) == credentials
    assert own_clouds.read_text() == "clouds: {prod: {}}"
    shell("moorage backup backup.tar.gz")

    shell(STOP + STOP)
    assert user_of(shell(f"moorage up --detach\nmoorage status --kubeconfig {DATA}/kubeconfig\n{LOGIN}")) == fry

    shell(f"{STOP}moorage restore backup.tar.gz --data restored")
    up, stop = f"{UP} --data restored", "moorage down --data restored\n"
    assert user_of(shell(f"{up}\n{LOGIN}")) == fry

    [cloud] = yaml.safe_load(credentials)["clouds"].values()
    first_password = cloud["auth"]["password"]
    admin = admin_login(shell, first_password)["token"]["user"]["id"]
    post(shell, f"users/{admin}/password", {"user": {"original_password": first_password, "password": "changed"}})
    for _ in range(2):
        assert user_of(shell(f"{stop}{up}\n{LOGIN}")) == fry
        assert admin_login(shell, "changed")["token"]["user"]["id"] == admin
        assert admin_login(shell, first_password)["error"]["code"] == 401

    for name in (DATA, "restored"):
        assert "background task failed" not in (shell.home / name / "up.log").read_text()


def test_grant_is_redeemed_and_revoked(shell):
    output = shell("moorage demo delegation")
    assert "the token validates as alice" in output
    assert "is rejected" in output
