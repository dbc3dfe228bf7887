"""A lost status, Secret or cluster gives nobody access, and takes it from nobody."""

import pytest
from tests.guarantees import cinder, delegation, keystone, pocketid

from moorage.app.backup import resuming
from moorage.app.backup.cluster_backup import read_resources
from moorage.app.backup.cluster_objects import read_objects
from moorage.app.backup.cluster_restore import restore_cluster
from moorage.app.backup.restored_copy import restored_resources
from moorage.app.connection.cluster import Located
from moorage.app.connection.selection import Named
from moorage.app.resources.status import state_of
from moorage.app.systems import KINDS
from moorage.core.meta import is_terminating, key_of
from moorage.core.pause import PAUSED
from moorage.kube.resources import SECRETS
from moorage.runtime.manifests.files import Manifest

from . import losses
from .holds import HOLDS, WITHOUT_HOLD

SUBJECTS = (*keystone.SUBJECTS, *cinder.SUBJECTS, *pocketid.SUBJECTS, *delegation.SUBJECTS)
SITUATIONS = [
    pytest.param(subject, edits, id=f"{subject.__name__}-{name}")
    for subject in SUBJECTS
    for name, edits in (HOLDS.get(subject) or {"removal": ()}).items()
]
WITH_FINALIZER = [item for item in SUBJECTS if item.kind.kind not in ("Keystone", "Cinder", "CinderBackupBackend")]
KEYS = {"fernet-keys": "FernetKeysLost", "credential-keys": None, "held-encryption-key": None}
"""The Secrets with keys, by their suffix. An event reports new ones. The others are never replaced with new keys."""


async def settled(subject):
    await subject.settle()
    return state_of(await subject.stored())


@pytest.fixture
async def subject(request, tmp_path):
    async with request.param.open(tmp_path) as opened:
        assert (await settled(opened)).ready
        yield opened


async def remove_access_and_hold(subject, edits):
    for edit in (subject.edits, *edits):
        await subject.edit(edit)
        await subject.settle()

    assert await is_held(subject) == bool(edits)


async def is_held(subject):
    return "heldChange" in (await subject.stored())["status"]


async def obstacle_to_resuming(subject, spec):
    """Return why `moorage resume --restored -f` leaves the subject paused, if its manifest has this spec."""
    manifest = Manifest("cloud.yaml", 1, await subject.stored() | {"spec": spec})
    manifests = [Located(manifest, subject.kind.resource)]

    found = await resuming.obstacles(subject.client, await restored_resources(subject.client), (), manifests, {})
    return found.get(Named(subject.kind.resource, subject.key))


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.kind)
def test_every_kind_is_covered(kind):
    subjects = [item for item in SUBJECTS if item.kind is kind]

    assert subjects, "add a Subject for this kind"
    assert any(item in HOLDS for item in subjects) != (kind.kind in WITHOUT_HOLD), "list it once in holds.py"


@pytest.mark.slow
@pytest.mark.parametrize("loss", losses.LOSSES, ids=lambda loss: loss.__name__)
@pytest.mark.parametrize(("subject", "edits"), SITUATIONS, indirect=["subject"])
@pytest.mark.sample(20)
async def test_lost_record(subject, edits, loss, tmp_path):
    earlier = await subject.stored()
    await remove_access_and_hold(subject, edits)
    access = await subject.access()
    resources = await read_resources(subject.client)

    await loss(subject, earlier, tmp_path)
    state = await settled(subject)
    assert await subject.access() == access, state.message

    await losses.confirm_succession(subject.client, resources)
    state = await settled(subject)
    assert await subject.access() == access, state.message
    assert (await is_held(subject), state.ready) == (bool(edits), not edits), state.message


@pytest.mark.slow
@pytest.mark.parametrize(("subject", "edits"), SITUATIONS, indirect=["subject"])
@pytest.mark.sample(4)
async def test_file_of_0_9(subject, edits, tmp_path):
    """The file lacks the settings in effect, except for identity backends. Other holds need the user's word."""
    await remove_access_and_hold(subject, edits)
    access = await subject.access()
    resources = await read_resources(subject.client)

    await losses.restore_file_of_0_9(subject.client, tmp_path)
    if edits and subject.kind.kind != "KeystoneIdentityBackend":
        assert await obstacle_to_resuming(subject, (await subject.stored())["spec"])
        return

    await losses.resume_all(subject.client)
    await subject.settle()
    await losses.confirm_succession(subject.client, resources)
    state = await settled(subject)

    assert await subject.access() == access, state.message
    assert (await is_held(subject), state.ready) == (bool(edits), not edits), state.message


@pytest.mark.slow
@pytest.mark.parametrize(("subject", "edits"), SITUATIONS, indirect=["subject"])
@pytest.mark.sample(3)
async def test_lost_secret(subject, edits):
    await remove_access_and_hold(subject, edits)
    access = await subject.access()

    for secret in await losses.written_secrets(subject.client):
        key = key_of(secret)
        await subject.client.delete(SECRETS, key)
        state = await settled(subject)

        assert await subject.access() == access, key
        assert await is_held(subject) >= bool(edits), key
        assert not (edits and state.ready), key

        suffix = key.name.removeprefix(f"{subject.key.name}-")
        if suffix in KEYS:
            await check_lost_key(subject, secret, KEYS[suffix])
        if key.name.endswith(tuple(KEYS)):
            await losses.put_back(subject.client, secret)


async def check_lost_key(subject, secret, event):
    secrets = {key_of(item): item for item in await losses.written_secrets(subject.client)}
    current = secrets.get(key_of(secret))

    if current is None:
        assert not state_of(await subject.stored()).ready
    elif current["data"] != secret["data"]:
        assert event in [item.reason for item in subject.harness.events]


@pytest.mark.slow
@pytest.mark.parametrize("subject", SUBJECTS, indirect=True)
@pytest.mark.sample(4)
async def test_backup_from_before_a_removal(subject, tmp_path):
    archive = await losses.back_up(subject.client, tmp_path)
    await remove_access_and_hold(subject, ())
    access = await subject.access()
    spec = (await subject.stored())["spec"]

    await losses.lose_cluster(subject.client)
    await restore_cluster(subject.client, read_objects(archive))
    assert await obstacle_to_resuming(subject, spec)

    await subject.client.replace(subject.kind.resource, await subject.stored() | {"spec": spec})
    assert not await obstacle_to_resuming(subject, spec)

    await losses.resume_all(subject.client)
    state = await settled(subject)
    assert state.ready, state.message
    assert await subject.access() == access


@pytest.mark.slow
@pytest.mark.parametrize("subject", SUBJECTS, indirect=True)
@pytest.mark.sample(2)
async def test_restored_resources_are_paused(subject, tmp_path):
    archive = await losses.back_up(subject.client, tmp_path)
    await losses.lose_cluster(subject.client)
    await restore_cluster(subject.client, read_objects(archive))
    children = await losses.objects_of(subject.client, losses.CHILDREN)

    assert (await settled(subject)).reason == PAUSED
    assert await losses.contents_of(subject.client) == losses.contents(children)
    assert all(obj["spec"]["replicas"] == 0 for kind, obj in children if kind.kind == "Deployment")


@pytest.mark.slow
@pytest.mark.parametrize("subject", WITH_FINALIZER, indirect=True)
@pytest.mark.sample(4)
async def test_deletion_continues_after_a_restore(subject, tmp_path):
    await subject.client.delete(subject.kind.resource, subject.key)

    await losses.restored_backup(subject, None, tmp_path)
    assert is_terminating(await subject.stored())
    await subject.settle()

    assert await subject.stored() is None
    assert await subject.access() <= subject.outlives_deletion


@pytest.mark.slow
@pytest.mark.parametrize("loss", [losses.emptied_status, losses.older_status, losses.restored_backup])
@pytest.mark.parametrize("subject", WITH_FINALIZER, indirect=True)
@pytest.mark.sample(4)
async def test_removal_stays_while_the_resource_lingers(subject, loss, tmp_path):
    earlier = await subject.stored()
    finalizers = [*earlier["metadata"]["finalizers"], "example.org/waits"]
    await subject.client.patch(subject.kind.resource, subject.key, {"metadata": {"finalizers": finalizers}})
    await subject.client.delete(subject.kind.resource, subject.key)
    await subject.settle()
    access = await subject.access()

    await loss(subject, earlier, tmp_path)
    await subject.settle()

    assert await subject.access() == access
