"""Each TLS mode against a real MariaDB, with the login check and the drivers of the Keystone image."""

import asyncio
import subprocess

import pytest
from tests.real.certificates import Authority
from tests.real.database import NAME, USER
from tests.real.mariadb import mariadb

from moorage.app.machine.run import IMAGES
from moorage.core.meta import Key, Ref
from moorage.keystone.types.service import PROFILE
from moorage.node.images.store import ImageStore, default_cache
from moorage.openstack.database.connection import TLS_CHECK_COMMAND, connection_url
from moorage.openstack.database.tls import tls_directory
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Database, Image

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def servers(tmp_path_factory):
    with (
        mariadb(tmp_path_factory.mktemp("tls"), Authority()) as encrypted,
        mariadb(tmp_path_factory.mktemp("plain")) as plain,
    ):
        yield {"encrypted": encrypted, "plain": plain}


@pytest.mark.parametrize(
    ("server", "mode", "host", "trusted", "error"),
    [
        ("encrypted", "verify-full", "127.0.0.1", True, None),
        ("encrypted", "verify-full", "localhost", True, "mismatch"),
        ("encrypted", "verify-ca", "localhost", True, None),
        ("encrypted", "verify-ca", "127.0.0.1", False, "CERTIFICATE_VERIFY_FAILED"),
        ("encrypted", None, "127.0.0.1", True, None),
        ("encrypted", None, "127.0.0.1", False, "CERTIFICATE_VERIFY_FAILED"),
        ("encrypted", "require", "127.0.0.1", False, None),
        ("plain", "require", "127.0.0.1", False, "SSL"),
        ("plain", "prefer", "127.0.0.1", False, None),
    ],
)
def test_each_tls_mode_verifies_as_documented(servers, tmp_path, server, mode, host, trusted, error):
    database = servers[server]
    (tmp_path / "ca.crt").write_bytes((database.authority if trusted else Authority()).pem)
    tls = {"mode": mode, "caBundleSecretRef": {"name": "ca"}}
    settings = Database(host=host, port=database.port, database=NAME, tls=tls)
    instance = ServiceInstance(
        PROFILE, Ref("", "", Key("openstack", "keystone")), Image(repository="keystone"), settings
    )
    image = asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare("moorage/keystone:30.0.0-trixie"))
    sandbox = ["bwrap", "--ro-bind", image.root, "/", "--tmpfs", "/etc", "--ro-bind", "/etc/hosts", "/etc/hosts"]
    sandbox += ["--ro-bind", tmp_path, tls_directory(instance), "--dev", "/dev"]
    environment = {"PATH": "/usr/bin", "OS_DATABASE__CONNECTION": connection_url(instance, USER, database.password)}
    result = subprocess.run(
        [*sandbox, *TLS_CHECK_COMMAND], env=environment, capture_output=True, text=True, check=False
    )
    assert (result.returncode == 0) == (error is None), result.stderr
    assert (error or "") in result.stderr
    assert database.password not in result.stderr
