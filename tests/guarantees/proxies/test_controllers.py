"""The controllers behind a proxy that has lost a route or its servers."""

import re
from contextlib import asynccontextmanager
from enum import Enum
from typing import NamedTuple

import pytest
from tests.guarantees.keystone import ExternalLdapApi
from tests.guarantees.subject import PreparedSubject, stub_port
from tests.real.prepared_apiserver import prepared_apiserver

from moorage.app.resources.status import state_of
from moorage.app.systems import KINDS
from moorage.core.meta import is_terminating

from .proxy import PAGES, Point, Proxy
from .subjects import DELETING_DATA, EXEMPT, SUBJECTS, objects_of

VERDICTS = (
    "RefusedByKeystone",
    "KeystoneCannotUseDirectory",
    "BindFailed",
    "GroupNotFound",
    "RoleOrProjectNotFound",
    "VolumeTypeNotFound",
    "ServiceNotInCatalog",
    "heldChange",
    "Conflict",
)
"""No status may have these, because only a server's own response could justify them."""


class Step(Enum):
    REMOVAL = "removal"
    CREATION = "creation"
    DELETION = "deletion"
    DELETION_OF_DATA = "deletion-of-data"


class Snapshot(NamedTuple):
    access: set
    objects: dict
    is_done: bool
    """Whether the resource is Ready, or its deletion has finished."""
    statuses: str

    @property
    def outcome(self):
        return self.access, sorted(self.objects.values()), self.is_done


class Run(NamedTuple):
    before: Snapshot
    during: Snapshot
    after: Snapshot


async def snapshot(subject):
    stored = await subject.stored()
    kinds = [kind.resource for kind in KINDS if kind.group == subject.kind.group and await is_served(subject, kind)]
    objects = [obj for resource in kinds for obj in (await subject.client.list(resource)).items]
    is_done = stored is None or state_of(stored).ready
    return Snapshot(await subject.access(), objects_of(subject), is_done, "; ".join(complaints(objects)))


def complaints(objects):
    for obj in objects:
        state = state_of(obj)
        if state.held and not is_terminating(obj):  # a deletion that waits always offers a force
            yield f"{state.name} has a heldChange: {state.held.message}"
        for item in state.conditions:
            if item["status"] != "True":
                yield f"{state.name} {item['type']} {item['reason']}: {item['message']}"


async def is_served(subject, kind):
    served = await subject.client.raw("GET", f"/apis/{kind.resource.api_version}")
    return any(item["name"] == kind.resource.plural for item in served["resources"])


@asynccontextmanager
async def unreconciled(subject_class, folder):
    """Yield a subject whose resource has only just been created."""
    if not issubclass(subject_class, PreparedSubject):
        async with subject_class.open(folder) as subject:
            yield subject
        return

    async with (
        prepared_apiserver(folder, subject_class.base_data()) as client,
        subject_class.serve(client, subject_class.new_stubs(), stub_port()) as subject,
    ):
        await subject.create_parent()
        await subject.populate()
        yield subject


@asynccontextmanager
async def started(subject_class, step, folder):
    """Yield a subject whose step is declared, but not yet reconciled."""
    if step is Step.CREATION:
        async with unreconciled(subject_class, folder) as subject:
            yield subject
        return

    async with subject_class.open(folder) as subject:
        if step is Step.DELETION_OF_DATA:
            await subject.edit({DELETING_DATA[subject_class]: "Delete"})
        if step is Step.DELETION_OF_DATA or not isinstance(subject, PreparedSubject):
            await subject.settle()

        if step is Step.REMOVAL:
            await subject.edit(subject.edits)
        else:
            await subject.client.delete(subject.kind.resource, subject.key)
        yield subject


async def run(subject_class, step, folder, proxy, status):
    """The clock stays, so a backoff that the proxy has caused would keep the step from converging."""
    async with started(subject_class, step, folder) as subject:
        before = await snapshot(subject)
        with proxy.before_controllers(status):
            await subject.settle()
        during = await snapshot(subject)

        await subject.settle()
        return Run(before, during, await snapshot(subject))


def violations(found, undisturbed, status):
    expected = undisturbed.after
    before, during, after = found

    if during.is_done and during.outcome != expected.outcome:
        yield f"reported as done: {during.outcome}"
    if verdicts := [word for word in VERDICTS if word in during.statuses and word not in expected.statuses]:
        yield f"the proxy's response became {verdicts}: {during.statuses}"
    if expected.is_done and not during.is_done and not re.search(rf"\b{status}\b", during.statuses):
        yield f"no status names the cause: {during.statuses}"

    if gained := during.access - before.access - expected.access:
        yield f"access widened: {gained}"
    if lost := (before.access & expected.access) - during.access:
        yield f"access was interrupted: {lost}"

    lasting = before.objects.keys() & expected.objects.keys()
    if lost := lasting - (during.objects.keys() & after.objects.keys()):
        yield f"objects were deleted: {lost}"
    if after.outcome != expected.outcome:
        yield f"it converged to {after.outcome}, not {expected.outcome}: {after.statuses}"


def cases():
    for step in Step:
        for subject in DELETING_DATA if step is Step.DELETION_OF_DATA else SUBJECTS:
            for status in PAGES:
                for requests in ("writes", "reads"):
                    id = f"{subject.__name__}-{step.value}-{status}-{requests}"
                    yield pytest.param(subject, step, status, requests == "writes", id=id)


def test_every_kind_is_covered_or_exempt():
    assert {kind.kind for kind in KINDS} - {subject.kind.kind for subject in SUBJECTS} == EXEMPT.keys()


@pytest.mark.slow
@pytest.mark.parametrize(("subject_class", "step", "status", "is_write"), list(cases()))
@pytest.mark.sample(2)
async def test_proxys_response_proves_nothing(tmp_path, subject_class, step, status, is_write):
    recorder = Proxy()
    undisturbed = await run(subject_class, step, tmp_path / "undisturbed", recorder, status)
    assert undisturbed.during.outcome == undisturbed.after.outcome

    faults = []
    for number, point in enumerate(point for point in recorder.points if point.is_write == is_write):
        proxy = Proxy(point)
        try:
            found = await run(subject_class, step, tmp_path / str(number), proxy, status)
        except AssertionError as error:
            faults.append(f"{point}: {error}")
            continue

        assert proxy.has_answered or not is_write, point  # the reads of a background probe vary between runs
        faults += [f"{point}: {violation}" for violation in violations(found, undisturbed, status)]

    assert not faults, "\n".join(faults)


@pytest.mark.slow
async def test_interrupted_test_of_settings_delays_no_revocation(tmp_path):
    proxy = Proxy(Point("PUT /v3/domains/*/config", after_writes=0))

    found = await run(ExternalLdapApi, Step.REMOVAL, tmp_path, proxy, 503)

    assert found.during.access == found.before.access - {"member"}
    assert found.during.objects == found.before.objects, "the temporary domain stays"
    assert found.after.is_done
