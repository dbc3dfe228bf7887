"""The manual's first section is enough to set up, review, repair and restore a cloud, and shows real output."""

import base64
import json
import shutil
import time
from datetime import UTC, datetime, timedelta

import pytest
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from tests.docs.commands import ONE_MACHINE_PATH, SETTINGS, blocks
from tests.docs.newcomer import AS_BOB, act_for_bob
from tests.real.keystone import PASSWORD, keystone
from tests.real.ports import free_port

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]


@pytest.mark.usefixtures("provider")
def test_from_the_tutorial_to_a_restore(reader, directory):
    for page in ONE_MACHINE_PATH:
        for block in reader.follow(page):
            act_for_bob(reader, directory, after=block)

    for block in reader.follow("docs/guides/offboard.md", "shell", "A directory user"):
        act_for_bob(reader, directory, after=block)

    # Both kinds of user log in to the restored machine.
    reader.run(blocks("docs/guides/ldap.md", "4. Log in")[-1])
    reader.run(blocks("docs/guides/oidc.md", "5. Log in from the command line")[-1])
    assert list(reader.home.glob("exported/**/_9999_moorage.py"))


def test_changes_of_settings_reach_real_logins(reader):
    port = free_port()
    reader.addresses |= {"keystone=5000": f"keystone={port}", "127.0.0.1:5000": f"127.0.0.1:{port}"}
    reader.addresses["--password-prompt"] = "--password erin-password"
    reader.answers |= {f"--os-username {name}": f"--os-password {name}-password" for name in ("carol", "erin")}
    openstack = "OS_CLOUD= OS_CLIENT_CONFIG_FILE=/dev/null openstack --os-auth-url http://127.0.0.1:5000/v3"

    for page in ("tutorial", "keystone", "ldap"):
        if page == "keystone":  # the tutorial has stopped the machine
            reader.run(blocks("docs/guides/one-machine.md", "Start and stop")[0])
        list(reader.follow(f"docs/guides/{page}.md"))
    credential = json.loads(reader.run(f"{openstack} {AS_BOB} application credential create script -f json"))

    def logs_in(user, password):
        login = f"--os-username {user} --os-user-domain-name Default --os-password {password}"
        return "refused" not in reader.run(f"{openstack} {login} token issue || echo refused")

    for block in reader.follow(SETTINGS):
        if "credential create --type totp" in block:
            secret = base64.b32decode((reader.home / "erin.totp").read_text().strip())
            reader.addresses["123456"] = TOTP(secret, 6, SHA1(), 30).generate(time.time()).decode()

        if "user create frank" in block:
            for user in ("frank", "admin"):
                assert not any(logs_in(user, "wrong") for _ in range(3))
            assert not logs_in("frank", "erin-password")

    assert logs_in("frank", "erin-password")

    # The credential from before these changes still logs in, and gets the new lifetime.
    credential = {name.lower(): value for name, value in credential.items()}
    login = (
        f"--os-application-credential-id={credential['id']} --os-application-credential-secret={credential['secret']}"
    )
    expires = reader.run(f"{openstack} --os-auth-type v3applicationcredential {login} token issue -f value -c expires")
    assert datetime.fromisoformat(expires.split()[-1]) - datetime.now(UTC) > timedelta(hours=7)

    for user in ("erin --os-user-domain-name Default", "carol --os-user-domain-name corp"):
        assert "refused" in reader.run(f"{openstack} --os-username {user} token issue || echo refused")


def test_directory_on_an_existing_cloud(reader, tmp_path):
    (tmp_path / "certs").mkdir()
    shutil.copy(reader.home / "ca.crt", tmp_path / "certs/ca-certificates.crt")
    reader.answers |= {"moorage apply": "--yes", "moorage delete": "--yes"}

    with keystone(tmp_path / "keystone", public=tmp_path / "certs") as cloud:
        auth = {"auth_url": cloud.url, "username": "admin", "password": PASSWORD, "project_name": "admin"}
        auth |= {"user_domain_name": "Default", "project_domain_name": "Default"}
        (reader.home / "clouds.yaml").write_text(json.dumps({"clouds": {"production": {"auth": auth}}}))
        shutil.copytree(cloud.folder / "etc", reader.home / "etc-keystone")
        reader.run("openstack --os-cloud production project create demo")

        for block in reader.follow("docs/guides/existing-cloud.md", "shell"):
            if "moorage apply" in block and not any(cloud.domains.iterdir()):
                shutil.copy(reader.home / "files/domains/keystone.corp.conf", cloud.domains)
                cloud.reload()

        assert "engineers" not in reader.run("openstack --os-cloud production role assignment list --names")
