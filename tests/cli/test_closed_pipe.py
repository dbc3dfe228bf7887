"""A command whose reader has gone finishes its work, and exits with its own status."""

import pytest
import yaml
from tests.cli.harness import condition, declare, status_without_reader

pytestmark = pytest.mark.slow

NAMES = [f"piped-{number}" for number in range(6)]
SECRETS = [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": name}} for name in NAMES]


def test_apply_and_delete_reach_every_object(served, moorage, tmp_path):
    manifest = tmp_path / "secrets.yaml"
    manifest.write_text(yaml.safe_dump_all(SECRETS))
    target = ("--kubeconfig", served.kubeconfig, "-n", "default")

    def stored():
        listed = moorage("get", "secrets", *target).stdout
        return [name for name in NAMES if name in listed]

    assert status_without_reader("apply", "-f", manifest, *target) == 0
    assert stored() == NAMES

    assert status_without_reader("delete", "-f", manifest, *target) == 0
    assert stored() == []


def test_failed_lint_exits_1(tmp_path):
    manifest = tmp_path / "invalid.yaml"
    header = {"apiVersion": "keystone.openstack.c5c3.io/v1alpha1", "kind": "Keystone"}
    manifest.write_text(yaml.safe_dump(header | {"metadata": {"name": "a"}, "spec": {}}))
    assert status_without_reader("lint", manifest) == 1


def test_invalid_usage_exits_2():
    assert status_without_reader("lint", "--no-such-option") == 2


@pytest.mark.parametrize("flags", [(), ("--watch",)], ids=["once", "watch"])
def test_status_of_a_failing_resource_exits_1(served, flags):
    declare(served, [condition("Ready", "False", "NotAllReady")])
    assert status_without_reader("status", "-A", "--kubeconfig", served.kubeconfig, *flags) == 1


def test_broken_pipe_to_another_program_is_a_failure():
    program = (
        "import os; from moorage.cli import main, version;"
        "reader, writer = os.pipe(); os.close(reader);"
        "version.command.callback = lambda **_: os.write(writer, b'request'); main()"
    )
    assert status_without_reader("version", program=program) == 3
