"""The controller of cinder-csi-plugin. Its node service stays off, because that asks the metadata address."""

import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import grpc
from tests.real.etcd import built
from tests.real.process import Command, running
from tools.testbeds.conformance import SERVERS


def _field(number, value):
    """A protobuf field that holds a string or a message of under 128 bytes."""
    return bytes([number << 3 | 2, len(value)]) + value


class Controller:
    """Responses stay encoded."""

    def __init__(self, channel):
        self._channel = channel

    def _call(self, method, *fields):
        call = self._channel.unary_unary(f"/csi.v1.Controller/{method}")
        return call(b"".join(fields), timeout=120, wait_for_ready=True)

    def list_volumes(self):
        return self._call("ListVolumes")

    def create(self, name):
        self._call("CreateVolume", _field(1, name.encode()), _field(3, b""))

    def attach(self, volume_id, server_id):
        ids = _field(1, volume_id.encode()), _field(2, server_id.encode())
        self._call("ControllerPublishVolume", *ids, _field(3, b""))

    def detach(self, volume_id, server_id):
        self._call("ControllerUnpublishVolume", _field(1, volume_id.encode()), _field(2, server_id.encode()))

    def delete(self, volume_id):
        self._call("DeleteVolume", _field(1, volume_id.encode()))


@contextmanager
def _command(conf):
    with tempfile.TemporaryDirectory() as folder:  # socket paths must be short
        socket = Path(folder) / "csi.sock"
        program = built(SERVERS["cinder-csi"].bin / "cinder-csi-plugin")
        options = [f"--endpoint=unix://{socket}", f"--cloud-config={conf}", "--provide-node-service=false"]
        yield [str(program), *options], socket


@contextmanager
def csi_controller(conf):
    with (
        _command(conf) as (argv, socket),
        running(Command("cinder-csi", argv, conf.parent, env={}), ready=socket.exists),
        grpc.insecure_channel(f"unix://{socket}", [("grpc.default_authority", "localhost")]) as channel,
    ):
        yield Controller(channel)


def failed_start(conf):
    with _command(conf) as (argv, _):
        return subprocess.run(argv, env={}, capture_output=True, text=True, timeout=60).stderr
