"""The launchers of real servers behave as the other tests assume."""

import json
import os
import socket
import ssl
import subprocess
import sys
import urllib.request
from collections.abc import Callable
from contextlib import AbstractContextManager
from pathlib import Path

import pytest
from ldap3.core.exceptions import LDAPException
from tests.real.database import Database
from tests.real.directory import Directory
from tests.real.embedded import Embedded
from tests.real.etcd import Etcd
from tests.real.keystone import PASSWORD, Keystone
from tests.real.kubectl import Kubectl, programs
from tests.real.kubernetes import Kubernetes
from tests.real.login import DEFAULT_DOMAIN, password_login
from tests.real.mariadb import mariadb
from tests.real.ports import free_port, holds
from tests.real.postgres import postgres
from tests.real.process import Command, NotReady, running

Serve = Callable[[Path], AbstractContextManager[Database]]
FRY = "uid=fry,ou=people,dc=planetexpress,dc=com"


def test_two_processes_never_choose_the_same_port():
    script = "from moorage.demo.servers.ports import free_port; print(*(free_port() for _ in range(300)))"
    ours = {free_port() for _ in range(300)}
    theirs = set(map(int, subprocess.check_output([sys.executable, "-c", script]).split()))
    assert len(theirs) > 200
    assert not ours & theirs


def test_holds_is_true_only_for_the_listening_process(tmp_path: Path) -> None:
    """This keeps a test from talking to an unrelated process."""
    with socket.socket() as listener:
        listener.bind(("127.0.0.1", 0))
        listener.listen()
        port = listener.getsockname()[1]
        assert holds(os.getpid(), port)
        with running(Command("stranger", ["sleep", "60"], tmp_path)) as stranger:
            assert not holds(stranger.pid, port)
    assert not holds(os.getpid(), port)


def test_startup_failure_reports_the_exit_code_and_log(tmp_path: Path) -> None:
    command = Command("dies", [sys.executable, "-c", "print('no such file'); raise SystemExit(3)"], tmp_path)
    with pytest.raises(NotReady, match=r"(?s)dies ended with 3.*no such file"), running(command, port=free_port()):
        pass


@pytest.mark.e2e
def test_directory_keeps_a_new_password_across_a_restart(directory: Directory) -> None:
    assert directory.takes(FRY, "fry")
    directory.set_password(FRY, "slurm")
    assert not directory.takes(FRY, "fry")
    directory.stop()
    with pytest.raises(LDAPException):
        directory.takes(FRY, "slurm")
    directory.start()
    assert directory.takes(FRY, "slurm")


@pytest.mark.e2e
def test_directory_certificate_needs_its_private_ca(directory: Directory) -> None:

    def proven(authority: str | None) -> bool:
        context = ssl.create_default_context(cadata=authority)
        address = ("127.0.0.1", directory.tls_port)
        try:
            with (
                socket.create_connection(address, timeout=5) as plain,
                context.wrap_socket(plain, server_hostname="localhost"),
            ):
                return True
        except ssl.SSLCertVerificationError:
            return False

    assert proven(directory.authority.pem.decode())
    assert not proven(None)


@pytest.mark.e2e
def test_keystone_issues_an_admin_token(real_keystone: Keystone) -> None:
    scope = {"project": {"name": "admin", "domain": {"name": "Default"}}}
    response = password_login(real_keystone.url, "admin", PASSWORD, "Default", scope)

    assert response.status_code == 201
    assert response.headers["X-Subject-Token"]

    user_id = response.json()["token"]["user"]["id"]
    assert password_login(real_keystone.url, user_id, PASSWORD, domain=None).ok
    assert password_login(real_keystone.url, "admin", PASSWORD, DEFAULT_DOMAIN).ok


@pytest.mark.conformance
def test_etcd_is_healthy(real_etcd: Etcd) -> None:
    with urllib.request.urlopen(f"{real_etcd.url}/version", timeout=5) as response:
        assert json.load(response)["etcdserver"] == "3.5.21"


@pytest.mark.conformance
@pytest.mark.parametrize("program", programs(), ids=str)
def test_kubectl_reaches_the_real_server(program: Path, real_kubernetes: Kubernetes, tmp_path: Path) -> None:
    """Only the administrator has permissions at first."""
    assert "default" in Kubectl(real_kubernetes.kubeconfig, tmp_path, program=program)("get", "namespaces")
    alice = Kubectl(real_kubernetes.user_kubeconfig("alice"), tmp_path, program=program).try_("get", "namespaces")
    assert alice.code == 1
    assert 'User "alice" cannot list resource "namespaces"' in alice.errors


@pytest.mark.e2e
def test_kubectl_reaches_the_embedded_server(embedded_server: Embedded, tmp_path: Path) -> None:
    assert "default" in Kubectl(embedded_server.kubeconfig, tmp_path)("get", "namespaces")


@pytest.mark.e2e
@pytest.mark.parametrize("serve", [mariadb, postgres])
def test_database_keeps_its_data_and_port_across_a_restart(serve: Serve, tmp_path: Path) -> None:
    with serve(tmp_path / "served") as database:
        before = database.port
        database.sql("CREATE ROLE kept")
        database.stop()
        assert database.process is None
        database.start()
        assert database.port == before
        with pytest.raises(subprocess.CalledProcessError):
            database.sql("CREATE ROLE kept")
