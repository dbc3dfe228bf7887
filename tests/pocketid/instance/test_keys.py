"""A deployed server's encryption key is stored once and never silently replaced. Data outlives the instance."""

import pytest

from moorage.core.meta import Key
from moorage.core.outcome import Done, Stalled, Waiting
from moorage.kube.errors import ApiError
from moorage.kube.resources import PVCS, SECRETS

from .harness import KEY, NAME, Harness

ENCRYPTION_SECRET = f"{NAME}-held-encryption-key"
DATA = f"{NAME}-data"
FROM_SECRET = {"valueFrom": {"secretKeyRef": {"name": "brought", "key": "key"}}}


async def test_generated_key_is_stored_once_and_immutable(env: Harness) -> None:
    await env.create(encryptionKey={"generate": True})
    await env.drive()
    created = (await env.secret_data(ENCRYPTION_SECRET))["token"]
    assert len(created) == 32
    assert created.isalnum()
    assert env.encrypted_with == created
    assert "EncryptionKeyHeld" in [event.reason for event in env.events]
    with pytest.raises(ApiError, match="immutable"):
        await env.client.patch(SECRETS, Key(env.namespace, ENCRYPTION_SECRET), {"data": {"token": "b3RoZXI="}})
    await env.drive()
    assert (await env.secret_data(ENCRYPTION_SECRET))["token"] == created


async def test_key_secret_is_awaited_and_its_newline_stripped(env: Harness) -> None:
    await env.create(encryptionKey=FROM_SECRET)
    assert isinstance(await env.drive(), Waiting)
    reason, message = await env.ready_status()
    assert (reason, message) == (
        "False/SecretNotFound",
        'spec.encryptionKey.valueFrom: Secret "brought" does not exist; create it with key "key"',
    )
    assert await env.names() == {"Secret": [], "PersistentVolumeClaim": [], "Service": [], "Deployment": []}
    await env.set_secret("brought", key=f"{KEY}\n")
    assert isinstance(await env.drive(), Done)
    assert env.encrypted_with == KEY


async def test_short_key_is_rejected_without_being_shown(env: Harness) -> None:
    await env.set_secret("brought", key="too-short")
    await env.create(encryptionKey=FROM_SECRET)
    assert isinstance(await env.drive(), Stalled)
    reason, message = await env.ready_status()
    assert reason == "False/EncryptionKeyInvalid"
    assert "at least 16 characters" in message
    assert "too-short" not in message


@pytest.mark.parametrize("change", ["value", "secret", "source gone"])
async def test_changed_or_missing_source_never_replaces_the_stored_key(env: Harness, change: str) -> None:
    await env.set_secret("brought", key=KEY)
    await env.create(encryptionKey=FROM_SECRET)
    await env.drive()
    if change == "value":
        await env.edit(encryptionKey={"value": "another-key-of-the-person", "valueFrom": None})
    elif change == "secret":
        await env.set_secret("brought", key="another-key-of-the-person")
    else:
        await env.client.delete(SECRETS, Key(env.namespace, "brought"))
    await env.drive()
    assert (await env.secret_data(ENCRYPTION_SECRET))["token"] == KEY
    assert (env.starts, env.encrypted_with) == (1, KEY)
    reason, message = await env.ready_status()
    if change == "source gone":
        assert reason == "True/Ready"
        return
    assert reason == "False/EncryptionKeyChanged"
    assert "restore the previous key" in message
    assert "another-key" not in message


async def test_deleted_key_is_restored_from_the_spec(env: Harness) -> None:
    await env.create()
    await env.drive()
    await env.client.delete(SECRETS, Key(env.namespace, ENCRYPTION_SECRET))
    assert isinstance(await env.drive(), Done)
    assert (await env.secret_data(ENCRYPTION_SECRET))["token"] == KEY
    assert env.starts == 1


async def test_deleted_generated_key_is_not_regenerated(env: Harness) -> None:
    """A new key could not decrypt the data."""
    await env.create(encryptionKey={"generate": True})
    await env.drive()
    kept = await env.get(SECRETS, ENCRYPTION_SECRET)
    assert kept is not None
    await env.client.delete(SECRETS, Key(env.namespace, ENCRYPTION_SECRET))
    assert isinstance(await env.drive(), Stalled)
    reason, message = await env.ready_status()
    assert reason == "False/EncryptionKeyLost"
    assert "restore the Secret from a backup" in message
    meta = {"name": ENCRYPTION_SECRET, "namespace": env.namespace, "labels": kept["metadata"]["labels"]}
    await env.client.create(SECRETS, {"apiVersion": "v1", "kind": "Secret", "metadata": meta, "data": kept["data"]})
    assert isinstance(await env.drive(), Done)
    assert env.starts == 1


async def test_volume_and_key_are_retained_for_the_next_instance(env: Harness) -> None:
    await env.create(encryptionKey={"generate": True})
    await env.drive()
    claim = await env.get(PVCS, DATA)
    await env.delete()
    assert await env.names() == {
        "Secret": [ENCRYPTION_SECRET],
        "PersistentVolumeClaim": [DATA],
        "Service": [],
        "Deployment": [],
    }
    await env.create(encryptionKey={"generate": True})
    assert isinstance(await env.drive(), Done)
    assert env.starts == 2
    found = await env.get(PVCS, DATA)
    assert claim is not None
    assert found is not None
    assert found["metadata"]["uid"] == claim["metadata"]["uid"]


async def test_no_key_is_generated_for_a_retained_volume(env: Harness) -> None:
    await env.create(encryptionKey={"generate": True})
    await env.drive()
    await env.delete()
    await env.client.delete(SECRETS, Key(env.namespace, ENCRYPTION_SECRET))
    await env.create(encryptionKey={"generate": True})
    await env.drive()
    assert (await env.ready_status())[0] == "False/EncryptionKeyLost"
    assert await env.secret_data(ENCRYPTION_SECRET) == {}


async def test_delete_policy_removes_volume_and_key(env: Harness) -> None:
    await env.create()
    await env.drive()
    await env.edit(deletionPolicy="Delete")
    await env.drive()
    assert await env.count_writes() == 0
    await env.delete()
    assert await env.names() == {"Secret": [], "PersistentVolumeClaim": [], "Service": [], "Deployment": []}


async def test_switching_back_to_retain_keeps_the_data(env: Harness) -> None:
    await env.create(deletionPolicy="Delete")
    await env.drive()
    await env.edit(deletionPolicy="Retain")
    await env.drive()
    await env.delete()
    assert await env.names() == {
        "Secret": [ENCRYPTION_SECRET],
        "PersistentVolumeClaim": [DATA],
        "Service": [],
        "Deployment": [],
    }


async def test_key_change_applies_after_the_stored_key_is_deleted(env: Harness) -> None:
    """This is the documented procedure after re-encrypting the data."""
    await env.create()
    await env.drive()
    await env.edit(encryptionKey={"value": "the-key-after-the-change"})
    await env.drive()
    assert (await env.ready_status())[0] == "False/EncryptionKeyChanged"
    env.encrypted_with = ""
    await env.client.delete(SECRETS, Key(env.namespace, ENCRYPTION_SECRET))
    assert isinstance(await env.drive(), Done)
    assert (env.encrypted_with, env.starts) == ("the-key-after-the-change", 2)
    assert await env.count_writes() == 0
