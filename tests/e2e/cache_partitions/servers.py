"""Starts memcached at a given address."""

from pathlib import Path

from tests.real.process import Command, running
from tests.real.unprivileged import program


def memcached(folder, address, port):
    argv = [program(Path("/usr/bin/memcached"), "memcached"), f"--listen={address}", f"--port={port}", "--user=nobody"]
    return running(Command(f"memcached-{address}-{port}", argv, folder), port=port)
