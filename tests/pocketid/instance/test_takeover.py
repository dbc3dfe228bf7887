"""Taking over a server that pocket-id-operator deployed keeps its data and settings."""

from datetime import UTC, datetime

import pytest
from tests.pocketid.admission import complete

from moorage.core.meta import JsonObject
from moorage.kube.resources import DEPLOYMENTS, PVCS
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.instance.controller import CONTROLLER
from moorage.pocketid.instance.workload import pods
from moorage.pocketid.instance.workload.children import selector
from moorage.pocketid.types.instance import FINALIZER, KIND
from moorage.runtime.reconciler import Reconciler
from moorage.schema.review import Review, Verdict

from .harness import KEY, NAME, SPEC, Harness
from .previous_operator import CLAIM, create_inherited

LDAP = {"url": "ldap://127.0.0.1", "bindDN": "cn=reader", "base": "dc=example", "bindPassword": {"value": "made-up"}}
MAPPING = {"userUniqueIdentifier": "entryUUID", "groupUniqueIdentifier": "objectGUID"}


@pytest.mark.parametrize(
    ("spec", "kept"),
    [({}, True), ({"persistence": {"existingClaim": CLAIM}}, True), ({"deletionPolicy": "Delete"}, False)],
)
async def test_the_claim_follows_the_deletion_policy(env: Harness, spec: JsonObject, kept: bool) -> None:
    await create_inherited(env, **spec)
    await env.drive()
    assert (await env.ready_status())[0] == "True/Ready"
    assert await env.count_writes() == 0
    await env.delete()
    assert (await env.get(PVCS, CLAIM) is not None) == kept


async def test_the_claim_survives_deletion_before_the_first_reconcile(env: Harness) -> None:
    await create_inherited(env)
    await env.client.patch(KIND.resource, env.key, {"metadata": {"finalizers": [FINALIZER]}})
    await env.delete()
    assert await env.get(PVCS, CLAIM) is not None


@pytest.mark.parametrize("volume", [{"emptyDir": {}}, {"persistentVolumeClaim": {"claimName": "other"}}])
async def test_the_server_is_not_restarted_on_an_empty_volume(env: Harness, volume: JsonObject) -> None:
    await create_inherited(env, None, volume)
    before, env.pods_run = await env.workload(), False
    await env.drive()
    reason, message = await env.ready_status()
    assert reason == "False/TakeoverBlocked"
    assert message.startswith("spec.persistence")
    assert (await env.workload())["spec"] == before["spec"]


@pytest.mark.parametrize(("running", "soft"), [({}, "true"), ({"LDAP_SOFT_DELETE_USERS": "false"}, "false")])
async def test_declared_settings_and_soft_delete_are_kept(env: Harness, running: JsonObject, soft: str) -> None:
    ldap = {**LDAP, "softDeleteUsers": False, "attributeMapping": MAPPING}
    await create_inherited(
        env, running, ldap=ldap, ui={"sessionDuration": 5}, userManagement={"signupDefaultUserGroupIds": ["a"]}
    )
    await env.drive()
    assert env.pod_env["LDAP_ATTRIBUTE_USER_UNIQUE_IDENTIFIER"] == "entryUUID"
    assert env.pod_env["LDAP_SOFT_DELETE_USERS"] == soft
    assert (env.pod_env["SESSION_DURATION"], env.pod_env["SIGNUP_DEFAULT_USER_GROUP_IDS"]) == ("5", '["a"]')


@pytest.mark.parametrize("name", MAPPING)
async def test_losing_an_ldap_identifier_is_not_rolled_out(env: Harness, name: str) -> None:
    await env.create(ldap={**LDAP, "attributes": MAPPING})
    await env.drive()
    await env.edit(ldap={"attributes": {name: None}})
    await env.drive()
    reason, message = await env.ready_status()
    assert (reason, env.starts) == ("False/LDAPIdentifierMissing", 1)
    assert message.startswith(f"spec.ldap.attributes.{name}")


async def test_admin_page_settings_apply_until_the_spec_disables_them(env: Harness) -> None:
    await create_inherited(env)
    await env.drive()
    assert (env.pod_env["UI_CONFIG_DISABLED"], env.starts) == ("false", 1)
    await env.edit(ui={"configDisabled": True})
    await env.drive()
    assert env.pod_env["UI_CONFIG_DISABLED"] == "true"


async def test_the_workload_is_replaced_in_place_with_its_selector_user_and_proxies(env: Harness) -> None:
    route = {"enabled": True, "parentRefs": [{"name": "gateway"}]}
    running = {"TRUST_PROXY": "10.0.0.0/8", "DB_CONNECTION_STRING": "data/old.db", "SMTP_ENABLED": "true"}
    labels = {**selector(NAME), "app.kubernetes.io/managed-by": "pocket-id-operator"}
    await create_inherited(env, running, None, labels, route=route, databaseUrl={"value": "data/old.db"})
    security = {"securityContext": {"runAsUser": 65534, "fsGroup": 65534}}
    await env.client.patch(DEPLOYMENTS, env.key, {"spec": {"template": {"spec": security}}})
    env.pods_run = False
    await env.drive()
    workload = (await env.workload())["spec"]
    assert workload["selector"]["matchLabels"] == labels
    assert workload["template"]["spec"]["securityContext"].items() >= security["securityContext"].items()
    variables = pods.server_env(workload["template"])
    assert (variables["DB_CONNECTION_STRING"], variables["HOST"]) == (pods.REFERENCE, "0.0.0.0")
    assert "192.168.0.0/16" in variables["TRUST_PROXY"]
    assert "SMTP_ENABLED" not in variables
    await env.edit(route=None)
    env.pods_run = True
    await env.drive()
    assert "TRUST_PROXY" not in env.pod_env
    assert (await env.ready_status())[0] == "True/Ready"


async def test_no_key_is_generated_for_a_server_that_has_one(env: Harness) -> None:
    await create_inherited(env, {"ENCRYPTION_KEY": KEY}, encryptionKey={"generate": True})
    env.pods_run = False
    await env.drive()
    assert (await env.ready_status())[0] == "False/EncryptionKeyChanged"


async def test_a_setting_that_stops_the_server_is_not_rolled_out(env: Harness) -> None:
    await env.create()
    await env.drive()
    await env.edit(appUrl="https://example.org/id")
    await env.drive()
    reason, message = await env.ready_status()
    assert (reason, message.partition(":")[0], env.starts) == ("False/InvalidSettings", "spec.appUrl", 1)


async def test_a_key_that_the_pod_reads_never_replaces_the_stored_one(env: Harness) -> None:
    await env.create()
    await env.drive()
    await env.edit(encryptionKey={"value": None, "valueFrom": {"configMapKeyRef": {"name": "keys", "key": "key"}}})
    await env.drive()
    assert ((await env.ready_status())[0], env.starts) == ("False/EncryptionKeyChanged", 1)


async def test_the_encryption_key_keeps_its_trailing_newline(env: Harness) -> None:
    await env.set_secret("mine", key=f"{KEY}\n")
    await create_inherited(env, encryptionKey={"valueFrom": {"secretKeyRef": {"name": "mine", "key": "key"}}})
    await env.drive()
    assert (env.encrypted_with, (await env.ready_status())[0]) == (f"{KEY}\n", "True/Ready")


async def test_the_claim_of_an_unparseable_instance_is_retained(env: Harness) -> None:
    await create_inherited(env)
    await env.client.patch(KIND.resource, env.key, {"metadata": {"finalizers": [FINALIZER]}})
    async with env.context() as ctx:
        ctx.cache.get(KIND.resource, env.key)["spec"]["trustedProxies"] = ["192.0.2.1"]
        await Reconciler(CONTROLLER, ctx)(env.key)
    assert (await env.ready_status())[0] == "False/InvalidStoredObject"
    assert not (await env.get(PVCS, CLAIM))["metadata"].get("ownerReferences")


def updated(old: JsonObject, new: JsonObject) -> Verdict:
    head = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": {"name": NAME, "namespace": "id"}}
    valid = complete(ADMISSION, {**head, "spec": SPEC})
    before, after = ({**valid, "spec": {**valid["spec"], **spec}} for spec in (old, new))
    return ADMISSION.judge(Review("UPDATE", after, before, (), datetime.now(UTC)))


def test_an_unparseable_instance_can_be_given_a_finalizer_and_repaired() -> None:
    broken = {"trustedProxies": ["192.0.2.1"]}
    assert updated(broken, broken).ok
    assert updated(broken, {"trustedProxies": "true"}).ok


def test_missing_ldap_identifiers_are_a_warning() -> None:
    env = [{"name": "LDAP_ATTRIBUTE_GROUP_UNIQUE_IDENTIFIER", "value": "entryUUID"}]
    verdict = updated({}, {"ldap": LDAP, "env": env})
    assert verdict.ok
    fields = [text.partition(":")[0] for text in verdict.warnings if text.startswith("spec.ldap.attributes")]
    assert fields == ["spec.ldap.attributes.userUniqueIdentifier"]
