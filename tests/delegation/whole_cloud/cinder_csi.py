"""The controller of cinder-csi-plugin. Its node service stays off, because that asks the metadata address."""

import subprocess
import tempfile
from contextlib import contextmanager
from pathlib import Path

import grpc
from tests.real.etcd import built
from tests.real.process import Command, running
from tools.conformance import SERVERS


@contextmanager
def _command(conf):
    with tempfile.TemporaryDirectory() as folder:  # socket paths must be short
        socket = Path(folder) / "csi.sock"
        program = built(SERVERS["cinder-csi"].bin / "cinder-csi-plugin")
        options = [f"--endpoint=unix://{socket}", f"--cloud-config={conf}", "--provide-node-service=false"]
        yield [str(program), *options], socket


@contextmanager
def csi_controller(conf):
    """Yield a function that returns the encoded response to ListVolumes."""
    with (
        _command(conf) as (argv, socket),
        running(Command("cinder-csi", argv, conf.parent, env={}), ready=socket.exists),
        grpc.insecure_channel(f"unix://{socket}", [("grpc.default_authority", "localhost")]) as channel,
    ):
        yield lambda: channel.unary_unary("/csi.v1.Controller/ListVolumes")(b"", timeout=60, wait_for_ready=True)


def failed_start(conf):
    with _command(conf) as (argv, _):
        return subprocess.run(argv, env={}, capture_output=True, text=True, timeout=60).stderr
