"""One virtual machine with an NFS server, shared by these tests."""

import asyncio

import pytest
from tests.e2e.nfs.pods import Pod
from tests.e2e.nfs.server import NFSServer
from tests.e2e.nfs.vm import booted

from moorage.app.machine.run import IMAGES
from moorage.node.images.store import ImageStore, default_cache


@pytest.fixture(scope="package")
def image():
    return asyncio.run(ImageStore(IMAGES, default_cache(), print).prepare("moorage/cinder"))


@pytest.fixture(scope="package")
def server(image, tmp_path_factory):
    with booted(tmp_path_factory.mktemp("nfs"), image.root) as vm:
        server = NFSServer(vm)
        server.set_up()
        yield server


@pytest.fixture
def start_pod(server, image):
    """Yield `start(rendered, deployment, *containers)`. The pods' logs are printed for the report of a failure."""
    pods = []

    def start(rendered, deployment, *containers):
        pods.append(pod := Pod(server.vm, image, rendered, deployment))
        pod.create_volumes()
        for container in containers:
            pod.start(container)
        return pod

    yield start
    for pod in pods:
        print(pod.logs())
        pod.delete()
