"""Moorage refuses exactly the broker settings that the libraries in Cinder's image misread."""

import asyncio
import json
import string

import pytest
from tests.e2e.cinder.image_python import python
from tests.real.certificates import Authority
from tests.real.ports import free_port
from tests.real.rabbitmq import rabbitmq

from moorage.app.machine.run import IMAGES
from moorage.cinder.service.connections.transport import Broker, Transport, UnusableTransport, read_transport
from moorage.cinder.types.service import Messaging
from moorage.core.secret_data import as_stored
from moorage.node.images.store import ImageStore, default_cache

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1200)]
PARSE = """
import json, kombu, oslo_messaging
from oslo_config import cfg
from oslo_messaging._drivers.impl_rabbit import Connection

def parse(text):
    try:
        url = oslo_messaging.TransportURL.parse(cfg.CONF, text)
        found = kombu.Connection(Connection._transform_transport_url(None, url, url.hosts[0]))
    except (ValueError, TypeError):
        return None
    return [found.userid, found.password, found.virtual_host]

print(json.dumps([parse(text) for text in json.load(open("/mnt/urls"))]))
"""
"""Connects to nothing, because Kombu's connections are lazy."""


@pytest.fixture(scope="module")
def root():
    return asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare("moorage/cinder")).root


def is_accepted(url):
    try:
        read_transport(
            Messaging.model_validate({"secretRef": {"name": "url"}}), as_stored({"stringData": {"transport_url": url}})
        )
    except UnusableTransport:
        return False
    return True


def test_only_misread_logins_and_virtual_hosts_are_refused(root, tmp_path):
    texts = [
        form.format(item) for item in (*string.punctuation, " ", "\t", "é", "%41") for form in ("{}x", "x{}y", "x{}")
    ]
    cases = [case for text in texts for case in ([text, "p", "v"], ["u", text, "v"], ["u", "p", text])]
    addresses = ("[::1]:1", "127.0.0.1:1")
    urls = [
        Transport(tuple(Broker(item, user, password) for item in addresses), vhost).url
        for user, password, vhost in cases
    ]
    (tmp_path / "urls").write_text(json.dumps(urls))

    result = python(root, tmp_path, "-c", PARSE)
    assert result.returncode == 0, result.stderr

    compared = zip(cases, urls, json.loads(result.stdout), strict=True)
    assert [case for case, url, parsed in compared if is_accepted(url) != (parsed == case)] == []


def test_trial_verifies_the_name_in_the_brokers_certificate(root, tmp_path):
    def trial(host):
        (tmp_path / "url").write_text(broker.transport_url.replace(f"127.0.0.1:{broker.port}/", f"{host}:{port}/%2F"))
        return python(
            root, tmp_path, "-c", "import os, sys, try_broker; os.chdir('/mnt'); sys.exit(try_broker.main({}))"
        )

    authority, port = Authority(), free_port()
    certificate, key = authority.issue(tmp_path, "broker", ("127.0.0.1",))
    (tmp_path / "ca.crt").write_bytes(authority.pem)
    (tmp_path / "queue-type").write_text("Quorum")
    listeners = f"listeners.ssl.1 = 127.0.0.1:{port}\nlisteners.ssl.2 = 127.0.0.2:{port}\n"
    files = f"ssl_options.certfile = {certificate}\nssl_options.keyfile = {key}\n"

    with rabbitmq(
        tmp_path / "broker", settings=f"{listeners}{files}ssl_options.cacertfile = {tmp_path}/ca.crt\n"
    ) as broker:
        accepted = trial("127.0.0.1")
        assert accepted.returncode == 0, accepted.stderr
        assert "mismatch" in trial("127.0.0.2").stderr
