"""Taking over a server that pocket-id-operator deployed keeps its data and settings."""

from __future__ import annotations

from datetime import UTC, datetime
from typing import Any

import pytest
from tests.pocketid.test_admission import complete

from moorage.core.meta import JsonObject, owner_reference, ref_of
from moorage.kube.resources import DEPLOYMENTS, PVCS
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.instance.controller import CONTROLLER
from moorage.pocketid.instance.workload.children import selector
from moorage.pocketid.types.instance import FINALIZER, KIND
from moorage.runtime.reconciler import Reconciler
from moorage.schema.review import Review, Verdict

from .scene import IMAGE, KEY, NAME, SPEC, Scene

CLAIM = f"{NAME}-data"
LDAP = {"url": "ldap://127.0.0.1", "bindDN": "cn=reader", "base": "dc=example", "bindPassword": {"value": "made-up"}}
MAPPING = {"userUniqueIdentifier": "entryUUID", "groupUniqueIdentifier": "objectGUID"}


async def existing(
    here: Scene, running: JsonObject | None = None, volume: JsonObject | None = None, **spec: Any
) -> None:
    """Create an instance that controls its claim and a Deployment with the given variables and data volume."""
    meta = {"namespace": here.namespace, "ownerReferences": [owner_reference(ref_of(await here.make(**spec)))]}
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    await here.client.create(PVCS, {"metadata": {**meta, "name": CLAIM}, "spec": claim})
    container = {
        "name": "pocket-id",
        "image": IMAGE,
        "env": [{"name": name, "value": value} for name, value in (running or {}).items()],
        "volumeMounts": [{"name": "data", "mountPath": "/app/data"}],
    }
    volumes = [{"name": "data", **(volume or {"persistentVolumeClaim": {"claimName": CLAIM}})}]
    template = {"metadata": {"labels": selector(NAME)}, "spec": {"containers": [container], "volumes": volumes}}
    workload = {"selector": {"matchLabels": selector(NAME)}, "strategy": {"type": "Recreate"}, "template": template}
    await here.client.create(DEPLOYMENTS, {"metadata": {**meta, "name": NAME}, "spec": workload})


@pytest.mark.parametrize(
    ("spec", "kept"),
    [({}, True), ({"persistence": {"existingClaim": CLAIM}}, True), ({"deletionPolicy": "Delete"}, False)],
)
async def test_the_claim_follows_the_deletion_policy(here: Scene, spec: JsonObject, kept: bool) -> None:
    await existing(here, **spec)
    await here.drive()
    assert (await here.ready())[0] == "True/Ready"
    assert await here.writes() == 0
    await here.delete()
    assert (await here.get(PVCS, CLAIM) is not None) == kept


async def test_the_claim_survives_deletion_before_the_first_reconcile(here: Scene) -> None:
    await existing(here)
    await here.client.patch(KIND.resource, here.key, {"metadata": {"finalizers": [FINALIZER]}})
    await here.delete()
    assert await here.get(PVCS, CLAIM) is not None


@pytest.mark.parametrize("volume", [{"emptyDir": {}}, {"persistentVolumeClaim": {"claimName": "other"}}])
async def test_the_server_is_not_restarted_on_an_empty_volume(here: Scene, volume: JsonObject) -> None:
    await existing(here, volume=volume)
    before, here.pods_run = await here.workload(), False
    await here.drive()
    reason, message = await here.ready()
    assert reason == "False/TakeoverBlocked"
    assert message.startswith("spec.persistence")
    assert (await here.workload())["spec"] == before["spec"]


@pytest.mark.parametrize(("running", "soft"), [({}, "true"), ({"LDAP_SOFT_DELETE_USERS": "false"}, "false")])
async def test_declared_settings_and_soft_delete_are_kept(here: Scene, running: JsonObject, soft: str) -> None:
    ldap = {**LDAP, "softDeleteUsers": False, "attributeMapping": MAPPING}
    await existing(
        here, running, ldap=ldap, ui={"sessionDuration": 5}, userManagement={"signupDefaultUserGroupIds": ["a"]}
    )
    await here.drive()
    assert here.env["LDAP_ATTRIBUTE_USER_UNIQUE_IDENTIFIER"] == "entryUUID"
    assert here.env["LDAP_SOFT_DELETE_USERS"] == soft
    assert (here.env["SESSION_DURATION"], here.env["SIGNUP_DEFAULT_USER_GROUP_IDS"]) == ("5", '["a"]')


@pytest.mark.parametrize("name", MAPPING)
async def test_losing_an_ldap_identifier_is_not_rolled_out(here: Scene, name: str) -> None:
    await here.make(ldap={**LDAP, "attributes": MAPPING})
    await here.drive()
    await here.edit(ldap={"attributes": {name: None}})
    await here.drive()
    reason, message = await here.ready()
    assert (reason, here.starts) == ("False/LDAPIdentifierMissing", 1)
    assert message.startswith(f"spec.ldap.attributes.{name}")


async def test_admin_page_settings_apply_until_the_spec_disables_them(here: Scene) -> None:
    await existing(here)
    await here.drive()
    assert (here.env["UI_CONFIG_DISABLED"], here.starts) == ("false", 1)
    await here.edit(ui={"configDisabled": True})
    await here.drive()
    assert here.env["UI_CONFIG_DISABLED"] == "true"


async def test_the_encryption_key_keeps_its_trailing_newline(here: Scene) -> None:
    await here.secret("mine", key=f"{KEY}\n")
    await existing(here, encryptionKey={"valueFrom": {"secretKeyRef": {"name": "mine", "key": "key"}}})
    await here.drive()
    assert (here.encrypted_with, (await here.ready())[0]) == (f"{KEY}\n", "True/Ready")


async def test_the_claim_of_an_unparseable_instance_is_retained(here: Scene) -> None:
    await existing(here)
    await here.client.patch(KIND.resource, here.key, {"metadata": {"finalizers": [FINALIZER]}})
    async with here.world() as world:
        world.cache.get(KIND.resource, here.key)["spec"]["trustedProxies"] = {"enabled": True}
        await Reconciler(CONTROLLER, world)(here.key)
    assert (await here.ready())[0] == "False/InvalidStoredObject"
    assert not (await here.get(PVCS, CLAIM))["metadata"].get("ownerReferences")


def updated(old: JsonObject, new: JsonObject) -> Verdict:
    head = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": {"name": NAME, "namespace": "id"}}
    valid = complete(ADMISSION, {**head, "spec": SPEC})
    before, after = ({**valid, "spec": {**valid["spec"], **spec}} for spec in (old, new))
    return ADMISSION.judge(Review("UPDATE", after, before, (), datetime.now(UTC)))


def test_an_unparseable_instance_can_be_given_a_finalizer_and_repaired() -> None:
    broken = {"trustedProxies": {"enabled": True}}
    assert updated(broken, broken).ok
    assert updated(broken, {"trustedProxies": "true"}).ok


def test_missing_ldap_identifiers_are_a_warning() -> None:
    env = [{"name": "LDAP_ATTRIBUTE_GROUP_UNIQUE_IDENTIFIER", "value": "entryUUID"}]
    verdict = updated({}, {"ldap": LDAP, "env": env})
    assert verdict.ok
    fields = [text.partition(":")[0] for text in verdict.warnings if text.startswith("spec.ldap.attributes")]
    assert fields == ["spec.ldap.attributes.userUniqueIdentifier"]
