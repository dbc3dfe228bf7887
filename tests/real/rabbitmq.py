"""A private RabbitMQ node from Debian's package or conda-forge's, on loopback."""

import os
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import quote

from tests.real.ports import free_port
from tests.real.process import Command, running

BIN = Path("/usr/lib/rabbitmq/bin")
VERSION_4 = Path(os.environ.get("MOORAGE_CACHE", Path.home() / ".cache" / "moorage")) / "rabbitmq-4.2.5" / "bin"
AS_4_3 = "deprecated_features.permit.transient_nonexcl_queues = false\n"
"""The default of RabbitMQ 4.3, which conda-forge does not have."""
PASSWORD = "rabbit@password"
CONF = """\
listeners.tcp.1 = 127.0.0.1:{port}
log.console = true
log.file = false
default_user = openstack
default_pass = {password}
"""


@dataclass(frozen=True)
class RabbitMq:
    port: int
    environment: dict[str, str]
    programs: Path = BIN

    @property
    def transport_url(self) -> str:
        return f"rabbit://openstack:{quote(PASSWORD, safe='')}@127.0.0.1:{self.port}/"

    def control(self, *arguments: str) -> None:
        subprocess.run([self.programs / "rabbitmqctl", *arguments], env=self.environment, check=True, timeout=60)


@contextmanager
def rabbitmq(folder: Path, programs: Path = BIN, settings: str = "") -> Iterator[RabbitMq]:
    port, epmd_port = free_port(), free_port()
    folder.mkdir(parents=True, exist_ok=True)
    (folder / "rabbitmq.conf").write_text(CONF.format(port=port, password=PASSWORD) + settings)
    environment = {
        "PATH": f"{programs}:{os.environ['PATH']}",
        "HOME": str(folder),
        "LANG": "C.UTF-8",
        "ERL_EPMD_ADDRESS": "127.0.0.1",
        "ERL_EPMD_PORT": str(epmd_port),
        "ERL_FLAGS": "+S 1 -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}",
        "RABBITMQ_NODENAME": "test@localhost",
        "RABBITMQ_DIST_PORT": str(free_port()),
        "RABBITMQ_CONF_ENV_FILE": os.devnull,
        "RABBITMQ_CONFIG_FILE": str(folder / "rabbitmq.conf"),
        "RABBITMQ_ENABLED_PLUGINS_FILE": str(folder / "enabled_plugins"),
        "RABBITMQ_MNESIA_BASE": str(folder / "mnesia"),
        "RABBITMQ_LOG_BASE": str(folder / "log"),
    }
    # An epmd that Erlang starts itself would outlive the node.
    with (
        running(Command("epmd", ["epmd"], folder, environment), port=epmd_port),
        running(Command("rabbitmq", [str(programs / "rabbitmq-server")], folder, environment), port=port, limit=180),
    ):
        yield RabbitMq(port, environment, programs)
