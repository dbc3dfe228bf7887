"""The guarantees that hold for every kind, each checked while one thing that the resource refers to is broken."""

import re
from fnmatch import fnmatchcase

import pytest
from tests.argocd import is_prunable

from moorage.app.resources.status import state_of
from moorage.app.systems import KINDS
from moorage.core.meta import is_terminating, owners_of
from moorage.core.pause import PAUSE, PAUSED

from . import cinder, delegation, keystone, pocketid
from .faults import Typo
from .subject import Guarantee

SUBJECTS = (*keystone.SUBJECTS, *cinder.SUBJECTS, *pocketid.SUBJECTS, *delegation.SUBJECTS)
REFERENCE = re.compile(r"\w+Refs?|valueFrom|instanceSelector|existingClaim|allowedOIDCClients")


def scenarios(subjects):
    return [pytest.param(item, fault, id=f"{item.__name__}-{fault}") for item in subjects for fault in item.faults]


def references(schema, prefix=""):
    """Yield the path of each field that refers to another object, without list indexes."""
    for name, child in schema.get("items", schema).get("properties", {}).items():
        if REFERENCE.fullmatch(name):
            yield prefix + name
        else:
            yield from references(child, f"{prefix}{name}.")


async def settled(subject):
    """Reconcile, and return the state that `moorage wait` and `moorage status` go by."""
    await subject.settle()
    return state_of(await subject.stored())


@pytest.fixture
async def subject(request, tmp_path):
    async with request.param.open(tmp_path) as opened:
        state = await settled(opened)
        assert state.ready, state.message
        yield opened


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.kind)
def test_every_kind_and_reference_is_covered_or_exempt(kind):
    subjects = [item for item in SUBJECTS if item.kind is kind]
    assert subjects, "add a Subject for this kind"

    for item in subjects:
        assert item.faults
        assert item.edits
        assert item.removed or item.exempt.get(Guarantee.REMOVAL)

    targets = [re.sub(r"\.\d+", "", fault.target) for item in subjects for fault in item.faults]
    patterns = [pattern for item in subjects for pattern in item.exempt if isinstance(pattern, str)]
    spec = kind.crd()["spec"]["versions"][0]["schema"]["openAPIV3Schema"]["properties"]["spec"]
    unbroken = [path for path in references(spec) if not any(target.startswith(path) for target in targets)]
    assert [path for path in unbroken if not any(fnmatchcase(path, pattern) for pattern in patterns)] == []


@pytest.mark.slow
@pytest.mark.parametrize(("subject", "fault"), scenarios(SUBJECTS), indirect=["subject"])
@pytest.mark.sample(34)
async def test_edit_during_a_fault(subject, fault):
    served = await subject.served()
    access = await subject.access()
    assert subject.removed <= access
    assert not await subject.edit_is_in_effect()

    async with fault.inject(subject):
        state = await settled(subject)
        if isinstance(fault, Typo):
            assert not state.ready, Guarantee.READY
        if not fault.stops:
            assert await subject.served() == served, Guarantee.HOLD

        await subject.edit(subject.edits)
        state = await settled(subject)
        if state.ready:
            assert await subject.edit_is_in_effect(), Guarantee.READY

        remaining = await subject.access()
        assert remaining <= access, "access never widens"
        if not fault.stops:
            assert remaining >= access - subject.removed, Guarantee.HOLD
        if pending := remaining & subject.removed:
            assert fault.delays is True or pending <= fault.delays, Guarantee.REMOVAL
            assert "pending" in state.message, Guarantee.REMOVAL

    state = await settled(subject)
    assert state.ready, state.message
    assert await subject.edit_is_in_effect(), Guarantee.READY
    assert await subject.access() == access - subject.removed, Guarantee.REMOVAL


@pytest.mark.slow
@pytest.mark.parametrize(("subject", "fault"), scenarios(SUBJECTS), indirect=["subject"])
@pytest.mark.sample(34)
async def test_deletion_during_a_fault(subject, fault):
    has_data = Guarantee.DATA not in subject.exempt
    data = await subject.data() if has_data else None

    async with fault.inject(subject):
        await subject.client.delete(subject.kind.resource, subject.key)
        await subject.settle()
        if waiting := await subject.stored():
            assert not state_of(waiting).ready, "a deletion that waits says so"

    await subject.settle()
    assert await subject.stored() is None
    assert await subject.access() <= subject.outlives_deletion, Guarantee.REMOVAL

    if has_data:
        assert data
        assert await subject.data() == data, Guarantee.DATA
    for child in await subject.kept_children():
        assert not owners_of(child), Guarantee.DATA
        assert not is_terminating(child), Guarantee.DATA
        assert not is_prunable(child), Guarantee.DATA


async def set_pause(subject, value):
    await subject.client.patch(subject.kind.resource, subject.key, {"metadata": {"annotations": {PAUSE: value}}})


@pytest.mark.slow
@pytest.mark.parametrize("subject", SUBJECTS, indirect=True)
async def test_a_pause_holds_edits_and_deletion_and_says_so(subject):
    served = await subject.served()
    access = await subject.access()

    await set_pause(subject, "true")
    await subject.edit(subject.edits)
    state = await settled(subject)
    assert (state.ready, state.reason) == (False, PAUSED)
    assert "pending" in state.message, Guarantee.REMOVAL
    assert await subject.served() == served
    assert await subject.access() == access

    await set_pause(subject, None)
    state = await settled(subject)
    assert state.ready, state.message
    assert await subject.edit_is_in_effect(), Guarantee.READY

    if (await subject.stored())["metadata"].get("finalizers"):
        served = await subject.served()
        await set_pause(subject, "true")
        await subject.client.delete(subject.kind.resource, subject.key)
        assert "paused" in (await settled(subject)).message
        assert await subject.served() == served

        await set_pause(subject, "false")
        await subject.settle()
        assert await subject.stored() is None
