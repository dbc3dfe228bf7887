"""A newcomer's shell, and the servers that the guides assume."""

import asyncio
import ssl
from pathlib import Path

import pytest
import requests
from tests.docs.newcomer import SUBJECT, Newcomer
from tests.e2e.federation.browser import Browser
from tests.e2e.federation.federated_keystone import DASHBOARD, REDIRECT
from tests.e2e.sign_on.cloud import GATEWAY
from tests.real.directory import slapd
from tests.real.gateway import gateway
from tests.real.ports import free_port
from tests.real.providers.oidc_provider import SECRET, oidc_provider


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
