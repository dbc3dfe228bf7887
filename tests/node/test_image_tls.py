"""The services' images verify certificates as Moorage itself does, whatever their Python version."""

import asyncio
import subprocess

import pytest

from moorage.app.machine.run import IMAGES
from moorage.node.images.store import ImageStore, default_cache

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

# The CA has no key usage extension, which is OpenSSL's default.
CERTIFICATES = """
new="openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc"
$new -subj /CN=ca -keyout ca.key -out ca.crt
$new -subj /CN=other -keyout other.key -out other.crt
$new -subj /CN=server -keyout tls.key -out tls.crt -CA ca.crt -CAkey ca.key \\
  -addext basicConstraints=CA:FALSE -addext subjectAltName=DNS:server
"""
HANDSHAKES = """
import socket, ssl, threading
from urllib3.util.ssl_ import create_urllib3_context

server = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
server.load_cert_chain("tls.crt", "tls.key")

for create in (ssl.create_default_context, create_urllib3_context):
    for ca, name in (("ca.crt", "server"), ("other.crt", "server"), ("ca.crt", "other")):
        client = create()
        client.load_verify_locations(ca)
        ours, theirs = socket.socketpair()
        threading.Thread(target=server.wrap_socket, args=(theirs, True)).start()
        try:
            client.wrap_socket(ours, server_hostname=name)
            print("accepted")
        except ssl.SSLCertVerificationError:
            print("refused")
"""


@pytest.mark.parametrize("name", ["moorage/keystone", "moorage/cinder"])
def test_plain_private_ca_is_accepted_and_wrong_ones_are_not(name, tmp_path):
    root = asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare(name)).root
    sandbox = ["bwrap", "--ro-bind", root, "/", "--bind", tmp_path, "/tmp", "--chdir", "/tmp", "--unshare-net"]
    subprocess.run([*sandbox, "/bin/sh", "-ec", CERTIFICATES], check=True)

    results = subprocess.check_output([*sandbox, "/usr/bin/python3", "-c", HANDSHAKES], text=True)
    assert results.split() == ["accepted", "refused", "refused"] * 2
