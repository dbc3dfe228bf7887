"""The guide's Keystone and its LDAP backend."""

import shlex

import yaml
from tests.cluster.clients import Keystone
from tests.docs.commands import KUBERNETES, commands
from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage import __version__


def test_a_directory_user_logs_in_without_warnings_about_the_keys(cluster, keystone):
    token, _ = keystone.login("fry", "fry", "planetexpress")

    assert keystone.validate(token)["user"]["domain"]["name"] == "planetexpress"
    log = cluster.kubectl("--namespace", "openstack", "logs", "deployment/keystone", "--container", "keystone")
    assert "/v3/auth/tokens" in log
    assert "world readable" not in log


def test_port_forward_reaches_keystone(cluster, keystone, tmp_path):
    port = free_port()
    [command] = commands(KUBERNETES, "Reach it")
    argv = shlex.split(command.replace(" 5000", f" {port}:5000"))

    with running(Command("port-forward", argv, tmp_path, cluster.environment), port=port):
        _, body = Keystone(f"http://127.0.0.1:{port}").login("fry", "fry", "planetexpress")

    assert body["user"]["name"] == "fry"


def test_the_moorage_command_reads_logs_and_credentials_and_runs_keystone_manage(cluster, keystone):
    keystone.login("fry", "fry", "planetexpress")

    assert "/v3/auth/tokens" in cluster.run("moorage", "logs", "Keystone", "keystone", "-n", "openstack")

    clouds = yaml.safe_load(cluster.run("moorage", "keystone", "credentials", "-n", "openstack"))
    auth = clouds["clouds"]["moorage"]["auth"]
    assert keystone.login(auth["username"], auth["password"])[1]["user"]["name"] == "admin"

    populate = ("mapping_populate", "--domain-name", "planetexpress")
    cluster.run("moorage", "keystone", "manage", "-n", "openstack", "--", *populate)
    assert "manage" not in cluster.kubectl("--namespace", "openstack", "get", "jobs", "--output", "name")


def test_the_moorage_command_checks_the_installation_and_awaits_a_reconcile(cluster, keystone):
    assert f"operator: {__version__}" in cluster.run("moorage", "version")
    assert "responds" in cluster.run("moorage", "doctor", "--installation")

    backend = ("idbackend/planetexpress", "-n", "openstack")
    assert "planetexpress: Ready" in cluster.run("moorage", "reconcile", *backend, "--wait", "--timeout", "2m")
