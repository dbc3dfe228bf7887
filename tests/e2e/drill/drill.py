"""The three exercises of the health drill. A real login or request judges each, and the status must agree with it."""

import json
import os
import time
from collections.abc import Callable
from dataclasses import dataclass

import pytest
from tests.cli.runner import run_moorage
from tests.real.process import poll

INTERVAL = 5
"""Seconds between probes."""
MACHINE_ARGUMENTS = ("--probe-interval", f"{INTERVAL}s")
_BUSY_HOST = 20
"""Seconds that a busy host may add to a deadline."""
_ROLLOUT = 300


class Site:
    """A working cloud on one machine, started with MACHINE_ARGUMENTS. Every exercise leaves it working."""

    machine = None
    namespace = "openstack"

    def users_succeed(self):
        """Log in or request a volume as a user does, and return whether that worked."""
        raise NotImplementedError

    def restart_pods(self):
        """Delete the service's pods, and return once only their ready replacements are left."""
        raise NotImplementedError


@dataclass(frozen=True)
class Row:
    """An address or Secret field. Each function takes the site, and a string in its place says why it does not apply.

    Args:
        typo: a context manager, within which a wrong value is declared.
        outage: a context manager, within which the outside part is broken.
        rotation: returns two functions, which give one new value to the outside part and to the resource.
        watched: the kind and name of the resource whose verdict shows the outage, if that is another one.
        detection: seconds that the service's own timeouts and caches add before users or probes notice.
        needs_force: a new value that works is held too, because it decides who the users are.
        in_ci: the exercises that CI runs too.
    """

    kind: str
    name: str
    field: str
    typo: Callable | str
    outage: Callable | str
    rotation: Callable | str
    watched: tuple[str, str] | None = None
    detection: float = 0
    needs_force: bool = False
    in_ci: tuple[str, ...] = ()


def exercises(rows):
    """Parametrize a test with `row` and `exercise`, which it calls with its site and the row."""
    steps = {"typo": (mistype,), "outage": (break_outside,), "rotation": (rotate_outside_first, rotate_declared_first)}
    cases = [
        pytest.param(
            row, step, id=f"{row.field}-{step.__name__}", marks=() if name in row.in_ci else pytest.mark.acceptance
        )
        for row in rows
        for name, functions in steps.items()
        for step in functions
        if callable(getattr(row, name))
    ]
    return pytest.mark.parametrize(("row", "exercise"), cases)


def mistype(site, row):
    _until_working(site, row)

    with row.typo(site):
        _until(site, row.kind, row.name, lambda status: row.field in status.get("heldChange", {}).get("fields", ()))
        site.restart_pods()

        assert site.users_succeed()
        assert _exit_code(site, "status", row.kind, row.name) == 1

    _until_working(site, row)


def break_outside(site, row):
    kind, name = row.watched or (row.kind, row.name)
    limit = 2 * INTERVAL + row.detection + _BUSY_HOST
    _until_working(site, row)

    with row.outage(site):
        _until(site, kind, name, lambda status: status["health"]["verdict"] == "Failing", limit)

        assert not site.users_succeed()
        assert _exit_code(site, "status", kind, name) == 1
        assert _exit_code(site, "wait", kind, name, "--timeout", "1s") != 0

    _until(site, kind, name, lambda status: status["health"]["verdict"] != "Failing")
    _until_working(site, row)


def rotate_outside_first(site, row):
    _until_working(site, row)
    change_outside, declare = row.rotation(site)

    change_outside()
    declare()

    _until_rotated(site, row)


def rotate_declared_first(site, row):
    _until_working(site, row)
    change_outside, declare = row.rotation(site)

    declare()
    _until(site, row.kind, row.name, lambda status: row.field in status.get("heldChange", {}).get("fields", ()))
    assert site.users_succeed()
    change_outside()

    _until_rotated(site, row)


def _until_rotated(site, row):
    """The old value no longer works, so restarted pods that serve users have the new one."""
    if row.needs_force:
        _until(site, row.kind, row.name, lambda status: row.field in status.get("heldChange", {}).get("fields", ()))
        assert not site.users_succeed()
        site.machine.run("force-rollout", row.kind, row.name, "-n", site.namespace)

    poll(site.users_succeed, what="users succeed with the new value", limit=_ROLLOUT, interval=1)
    _until_working(site, row)

    site.restart_pods()
    _until_working(site, row)


def _until_working(site, row):
    """A successful wait must mean that users succeed, at the first attempt."""
    _until(site, row.kind, row.name, lambda status: "heldChange" not in status)
    for kind, name in dict.fromkeys([(row.kind, row.name), row.watched or (row.kind, row.name)]):
        site.machine.run("wait", kind, name, "-n", site.namespace, "--timeout", f"{_ROLLOUT}s")

    assert site.users_succeed()


def status_of(site, kind, name):
    return json.loads(site.machine.run("get", kind, name, "-n", site.namespace, "-o", "json"))["status"]


def _until(site, kind, name, holds, limit=_ROLLOUT):
    deadline = time.monotonic() + limit

    def check():
        status = status_of(site, kind, name)
        assert holds(status) or time.monotonic() < deadline, json.dumps(status, indent=1)
        return holds(status)

    poll(check, what=f"the status of {kind} {name}", limit=2 * limit, interval=1)


def _exit_code(site, *words):
    environment = os.environ | {"KUBECONFIG": str(site.machine.kubeconfig)}
    return run_moorage([*words, "-n", site.namespace], site.machine.folder, env=environment).returncode
