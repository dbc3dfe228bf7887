"""A private SPIRE server with a bundle endpoint, and one attested agent. Built by tools/testbeds/conformance.py."""

import json
import ssl
import subprocess
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from urllib.parse import urlsplit

from tests.real.etcd import CACHE, built
from tests.real.ports import free_port
from tests.real.process import Command, running

BIN = CACHE / "spire-1.13.3" / "bin"

SERVER = """\
server {
  trust_domain = "%(trust_domain)s"
  bind_address = "127.0.0.1"
  bind_port = %(port)d
  socket_path = "%(sockets)s/server.sock"
  data_dir = "server"
  experimental { cache_reload_interval = "500ms" }
  federation {
    bundle_endpoint {
      address = "127.0.0.1"
      port = %(bundle_port)d
      profile "https_spiffe" {}
    }
  }
}
plugins {
  DataStore "sql" {
    plugin_data {
      database_type = "sqlite3"
      connection_string = "server/data.sqlite3"
    }
  }
  KeyManager "memory" { plugin_data {} }
  NodeAttestor "join_token" { plugin_data {} }
}
"""
AGENT = """\
agent {
  trust_domain = "%(trust_domain)s"
  server_address = "127.0.0.1"
  server_port = %(port)d
  socket_path = "%(sockets)s/agent.sock"
  data_dir = "agent"
  trust_bundle_path = "bootstrap.pem"
  join_token = "%(token)s"
  experimental { sync_interval = "500ms" }
}
plugins {
  KeyManager "memory" { plugin_data {} }
  NodeAttestor "join_token" { plugin_data {} }
  WorkloadAttestor "unix" {
    plugin_data {
      discover_workload_path = true
      workload_size_limit = -1
    }
  }
}
"""


@dataclass(frozen=True)
class Spire:
    server_socket: Path
    agent_socket: Path
    agent_id: str
    bundle_endpoint: str

    def server(self, *arguments: str) -> str:
        """Run a `spire-server` command and return its output."""
        command = [BIN / "spire-server", *arguments, "-socketPath", self.server_socket]
        return subprocess.check_output(command, text=True, timeout=60)

    def authority(self, kind: str, action: str, authority_id: str = "") -> dict:
        """Show, prepare, activate, taint or revoke an `x509` or `jwt` authority."""
        selected = ["-authorityID", authority_id] if authority_id else []
        return json.loads(self.server("localauthority", kind, action, *selected, "-output", "json"))

    def own_svids(self) -> set[str]:
        """Identify the SVIDs with which the server and the agent authenticate to each other."""
        [agent] = json.loads(self.server("agent", "list", "-output", "json"))["agents"]
        endpoint = urlsplit(self.bundle_endpoint)
        return {ssl.get_server_certificate((endpoint.hostname, endpoint.port)), agent["x509svid_serial_number"]}


@contextmanager
def spire(folder: Path, trust_domain: str) -> Iterator[Spire]:
    def start(role: str, config: str) -> None:
        (folder / f"{role}.conf").write_text(config)
        command = Command(role, [str(built(BIN / f"spire-{role}")), "run", "-config", f"{role}.conf"], folder)
        stack.enter_context(running(command, ready=(sockets / f"{role}.sock").exists))

    folder.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        sockets = Path(stack.enter_context(tempfile.TemporaryDirectory()))  # socket paths must be short
        values = {"trust_domain": trust_domain, "sockets": sockets, "port": free_port(), "bundle_port": free_port()}
        endpoint = f"https://127.0.0.1:{values['bundle_port']}"
        real = Spire(sockets / "server.sock", sockets / "agent.sock", f"spiffe://{trust_domain}/node", endpoint)
        start("server", SERVER % values)
        (folder / "bootstrap.pem").write_text(real.server("bundle", "show"))
        token = json.loads(real.server("token", "generate", "-spiffeID", real.agent_id, "-output", "json"))["value"]
        start("agent", AGENT % (values | {"token": token}))
        yield real
