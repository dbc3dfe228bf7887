"""The manual's first section is enough to set up, review, repair and restore a cloud, and shows real output."""

import asyncio
import base64
import json
import shutil
import ssl
import time
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import requests
from cryptography.hazmat.primitives.hashes import SHA1
from cryptography.hazmat.primitives.twofactor.totp import TOTP
from tests.docs.commands import ONE_MACHINE_PATH, SETTINGS, blocks
from tests.docs.newcomer import AS_BOB, Newcomer, act_for_bob
from tests.e2e.federation.browser import Browser
from tests.e2e.federation.federated_keystone import DASHBOARD, REDIRECT
from tests.e2e.sign_on.cloud import GATEWAY
from tests.real.directory import slapd
from tests.real.gateway import gateway
from tests.real.keystone import PASSWORD, keystone
from tests.real.ports import free_port
from tests.real.providers.oidc_provider import SECRET, oidc_provider

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]

SUBJECT = "5f0c1b9e"


@pytest.fixture
def directory(tmp_path):
    tree = Path(__file__).with_name("directory.ldif")
    with slapd(tmp_path / "directory", tree, "dc=example,dc=org", settings="moduleload memberof\n") as server:
        yield server


@pytest.fixture
def reader(tmp_path, directory):
    reader = Newcomer(tmp_path / "home")
    reader.home.mkdir()
    (reader.home / "ca.crt").write_bytes(directory.authority.pem)
    (reader.home / "bind-password").write_text("reader-password")

    reader.addresses["ldaps://ldap.example.org"] = directory.tls_url
    reader.answers["init ldap"] = "--password-file bind-password"
    reader.answers["--os-username alice"] = "--os-password alice-password"
    yield reader
    reader.run("moorage down")


@pytest.fixture
def public_url(tmp_path, directory, reader):
    """The reader's reverse proxy, with a certificate that their host trusts."""
    port = free_port()
    system_cas = Path(ssl.get_default_verify_paths().cafile or requests.certs.where()).read_bytes()
    (reader.home / "trusted.crt").write_bytes(directory.authority.pem + system_cas)
    reader.run("export SSL_CERT_FILE=~/trusted.crt REQUESTS_CA_BUNDLE=~/trusted.crt")

    with gateway(tmp_path / "gateway", directory.authority, [f"http://127.0.0.1:{port}"], host=GATEWAY) as proxy:
        reader.addresses |= {
            "keystone=5000": f"keystone={port}",
            "127.0.0.1:5000": f"127.0.0.1:{port}",
            "https://keystone.example.org": proxy.base,
            "https://dashboard.example.org/auth/websso/": DASHBOARD,
        }
        yield proxy.base


@pytest.fixture
def provider(tmp_path, directory, reader, public_url):
    def sign_in(link):
        browser = Browser(ssl.create_default_context(cadata=directory.authority.pem.decode()))
        return asyncio.run(server.sign_in(browser, link, SUBJECT)).body

    with oidc_provider(tmp_path / "provider", directory.authority, public_url + REDIRECT) as server:
        server.people.put(SUBJECT, {"preferred_username": "dana", "groups": ["eng"]})
        (reader.home / "client-secret").write_text(SECRET)

        reader.addresses |= {"https://idp.example.org/realms/acme": server.issuer, "10.20.0.0/16": "127.0.0.0/24"}
        reader.answers["init oidc"] = "--client-secret-file client-secret --ca-file ca.crt"
        reader.browsers = {"explain-login --backend acme": sign_in, "--os-cloud acme": sign_in}
        yield server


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
