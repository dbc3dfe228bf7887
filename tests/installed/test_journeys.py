"""What a new user does first, with the newest and with the oldest dependencies that pip may choose."""

import json

import pytest
import yaml
from tests.docs.commands import ONE_MACHINE, blocks, commands

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

START, STOP = blocks("README.md", "Run your own", "shell")
UP = START[: START.index("\nexport ")]
LOGIN = START[START.index("curl ") :]


def user_of(output):
    return json.loads(output.splitlines()[-1])["token"]["user"]


def saved_credentials(shell):
    [save] = [command for command in commands(ONE_MACHINE) if "keystone credentials" in command]
    shell(f"{save} --kubeconfig data/kubeconfig")
    return (shell.home / "moorage-clouds.yaml").read_text()


def post(shell, path, body):
    (shell.home / "body.json").write_text(json.dumps(body))
    return shell(f"curl -sS http://127.0.0.1:5000/v3/{path} --json @body.json")


def admin_login(shell, password):
    user = {"name": "admin", "password": password, "domain": {"id": "default"}}
    body = {"auth": {"identity": {"methods": ["password"], "password": {"user": user}}}}
    return json.loads(post(shell, "auth/tokens", body).splitlines()[-1])


def test_readme_login_survives_a_repeat_a_restart_and_a_restore(shell):
    own_clouds = shell.home / "clouds.yaml"
    own_clouds.write_text("clouds: {prod: {}}")

    fry = user_of(shell(START))
    credentials = saved_credentials(shell)
    assert (fry["name"], fry["domain"]["name"]) == ("fry", "planetexpress")

    assert user_of(shell(START)) == fry
    assert saved_credentials(shell) == credentials
    assert own_clouds.read_text() == "clouds: {prod: {}}"
    shell("moorage backup backup.tar.gz --data data")

    shell(STOP + STOP)
    assert user_of(shell(f"{UP}\n{LOGIN}")) == fry

    shell(f"{STOP}moorage restore backup.tar.gz --data restored")
    up, stop = (command.replace("/var/lib/moorage", "restored") for command in (UP, STOP))
    assert user_of(shell(f"{up}\n{LOGIN}")) == fry

    [cloud] = yaml.safe_load(credentials)["clouds"].values()
    first_password = cloud["auth"]["password"]
    admin = admin_login(shell, first_password)["token"]["user"]["id"]
    post(shell, f"users/{admin}/password", {"user": {"original_password": first_password, "password": "changed"}})
    for _ in range(2):
        assert user_of(shell(f"{stop}{up}\n{LOGIN}")) == fry
        assert admin_login(shell, "changed")["token"]["user"]["id"] == admin
        assert admin_login(shell, first_password)["error"]["code"] == 401

    for name in ("data", "restored"):
        assert "background task failed" not in (shell.home / name / "up.log").read_text()


@pytest.mark.parametrize("venv", ["newest"], indirect=True)
@pytest.mark.acceptance
def test_one_machine_guide_can_be_repeated(shell):
    *steps, stop = blocks(ONE_MACHINE)
    script = "".join([*steps, "openstack user list --domain planetexpress -f value -c Name\n", stop])
    assert "fry" in shell(script).splitlines()
    again = shell(script)
    assert "secret/keystone-admin unchanged" in again
    assert "fry" in again.splitlines()


def test_grant_is_redeemed_and_revoked(shell):
    output = shell("moorage demo delegation")
    assert "the token validates as alice" in output
    assert "is rejected" in output
