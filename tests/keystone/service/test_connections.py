"""A changed database or cache reaches pods only after its trial. tests/e2e/drill runs the trials themselves."""

import json
from datetime import timedelta

import pytest
from tests.crashpoints import Fence
from tests.gate.jobs import expire_job, find_job, finish_job
from tests.keystone.service import given
from tests.keystone.service.harness import api_server, finished_job_status, keystone_harness

from moorage.core.digest import json_digest
from moorage.core.edits import FORCE_ROLLOUT, held_change_of
from moorage.core.meta import Key
from moorage.core.secret_data import secret_data
from moorage.keystone.service import admission
from moorage.keystone.types.service import KIND
from moorage.openstack.database.tls import mode_of
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, JOB, NETWORK_POLICY, SECRET
from moorage.openstack.trial.results import Outcome, Results
from moorage.openstack.workloads.jobs import INPUT_HASH
from moorage.runtime.field_ownership import LAST_APPLIED

pytestmark = pytest.mark.slow

TRIALS = ("keystone-trial-database", "keystone-trial-cache")
TLS = {"mode": "verify-ca", "caBundleSecretRef": {"name": "ca"}}
SPEC = {
    "database": {"host": "first.test", "database": "keystone", "secretRef": {"name": "keystone-db"}, "tls": TLS},
    "cache": {"servers": ["cache.test:11211"]},
    "networkPolicy": {"ingress": [{"podSelector": {}}]},
}


@pytest.fixture
async def env(tmp_path):
    async with api_server(tmp_path) as client, keystone_harness(client, "cloud", spec=SPEC) as opened:
        await opened.put(SECRET, given.secret("ca", {"ca.crt": "PEM"}))
        opened.running = TRIALS
        await opened.drive()
        yield opened


async def names(env, kind):
    return {item["metadata"]["name"] for item in (await env.client.list(kind, env.namespace)).items}


async def edit(env, **spec):
    await env.client.patch(KIND.resource, env.key, {"spec": spec})
    await env.drive()


async def store(env, name, **data):
    await env.client.patch(SECRET, Key(env.namespace, name), {"stringData": data})
    await env.drive()


async def force(env, value):
    await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": {FORCE_ROLLOUT: value}}})
    await env.drive()


async def finish_trial(env, *, failed):
    if not await names(env, JOB) & set(TRIALS):  # garbage collection removed the previous Job after the last reconcile
        await env.drive()

    [name] = await names(env, JOB) & set(TRIALS)
    status = {"status": finished_job_status(failed=failed)}
    await env.client.patch(JOB, Key(env.namespace, name), status, subresource="status")
    await env.drive()
    return held_change_of(await env.keystone())


async def mistype(env, password="mistyped"):
    await store(env, "keystone-db", password=password)
    return await finish_trial(env, failed=True)


async def new_pod(env):
    """The template of a pod that starts now, and the content of each Secret that it names."""
    template = (await env.client.get(DEPLOYMENT, env.key))["spec"]["template"]
    secrets = (await env.client.list(SECRET, env.namespace)).items
    return template, [secret_data(item) for item in secrets if repr(item["metadata"]["name"]) in str(template)]


TYPOS = {
    "spec.database.secretRef": lambda env: store(env, "keystone-db", password="mistyped"),
    "spec.database.host": lambda env: edit(env, database={"host": "frist.test"}),
    "spec.database.port": lambda env: edit(env, database={"port": 3360}),
    "spec.database.tls.mode": lambda env: edit(env, database={"tls": {"mode": "verify-full"}}),
    "spec.database.tls.caBundleSecretRef": lambda env: store(env, "ca", **{"ca.crt": "other"}),
    "spec.cache.servers": lambda env: edit(env, cache={"servers": ["cahce.test:11211"]}),
}


@pytest.mark.parametrize("field", TYPOS)
async def test_rejected_value_reaches_no_pod(env, field):
    before = await new_pod(env)

    await TYPOS[field](env)
    assert await new_pod(env) == before
    held = await finish_trial(env, failed=True)

    assert held.fields == (field,)
    assert await new_pod(env) == before
    assert (await env.conditions())["Ready"][0] == "False"

    fence = Fence()
    await env.drive(fence)
    assert fence.writes == 0


async def test_hold_lasts_until_a_retry_passes(env):
    held = await mistype(env, "rotated")

    env.later = timedelta(minutes=2)
    await env.drive()
    assert held_change_of(await env.keystone()) == held

    assert await finish_trial(env, failed=False) is None
    assert ":rotated@" in str(await new_pod(env))
    assert not set(TRIALS) & (await names(env, JOB) | await names(env, SECRET))
    assert (await env.conditions())["Ready"][0] == "True"


async def test_completed_job_of_the_previous_release_releases_no_hold(env):
    held = await mistype(env)
    key = Key(env.namespace, TRIALS[0])
    await expire_job(env.client, key)
    await env.drive()

    image = (await env.client.get(JOB, key))["spec"]["template"]["spec"]["containers"][0]["image"]
    annotations = {INPUT_HASH: json_digest([held.revision, image, ""])}
    await env.client.patch(JOB, key, {"metadata": {"annotations": annotations}})

    assert await finish_trial(env, failed=False) == held


async def test_rejection_outlasts_an_edit_of_untested_settings(env):
    held = await mistype(env)
    await env.put(SECRET, given.secret("same-ca", {"ca.crt": "PEM"}))

    await edit(env, database={"tls": {"caBundleSecretRef": {"name": "same-ca"}}})

    assert held_change_of(await env.keystone()).revision == held.revision


async def test_outage_is_failing_until_the_pods_use_the_standby_server(env):
    reached = {"API": KIND.parse(await env.keystone()).internal_endpoint}
    await env.client.patch(KIND.resource, env.key, {"status": {"health": {"reached": reached}}}, subresource="status")
    await edit(env, database={"host": "standby.test"})
    env.stub.drops = "/v3/"
    env.running += ("keystone-db-sync",)

    await finish_trial(env, failed=False)

    health = (await env.keystone())["status"]["health"]
    assert (health["verdict"], health["reason"]) == ("Failing", "DatabaseUnavailable")


async def test_force_applies_to_one_change(env):
    held = await mistype(env)

    await force(env, "true")
    assert "mistyped" not in str(await new_pod(env))

    await force(env, held.revision)
    assert (await mistype(env, "again")).revision != held.revision
    assert ":mistyped@" in str(await new_pod(env))


async def test_other_edits_continue_during_a_hold(env):
    await edit(env, database={"port": 3360})
    await finish_trial(env, failed=True)
    before, _ = await new_pod(env)

    env.later = timedelta(days=8)
    await edit(env, deployment={"replicas": 5}, logging={"debug": True}, fernet={"suspend": False})

    deployment = (await env.client.get(DEPLOYMENT, env.key))["spec"]
    policy = (await env.client.get(NETWORK_POLICY, env.key))["spec"]
    assert deployment["replicas"] == 5
    assert deployment["template"] != before
    assert (await env.conditions())["FernetKeysReady"][1] == "FernetKeysRotated"
    assert {3306, 3360} <= {item["port"] for item in policy["egress"][1]["ports"]}


async def test_upgrade_does_not_migrate_the_server_that_is_being_left(env):
    await edit(env, database={"host": "copy.test"}, image={"tag": "30.0.1"})
    assert not {"keystone-db-expand", "keystone-db-contract"} & await names(env, JOB)

    await finish_trial(env, failed=False)
    assert (await env.keystone())["status"]["installedRelease"] == "30.0.1"


@pytest.mark.parametrize("field", ["spec.database.port", "spec.cache.servers"])
async def test_served_values_are_recovered_without_a_record(env, field):
    before = await new_pod(env)
    for name in ("database", "cache"):
        await env.client.delete(SECRET, Key(env.namespace, f"keystone-served-{name}"))

    await TYPOS[field](env)

    assert (await finish_trial(env, failed=True)).fields == (field,)
    assert await new_pod(env) == before


HOLDS = {
    "spec.database.secretRef": {"database": {"secretRef": {"name": "missing"}}},
    "spec.bootstrap.adminPasswordSecretRef": {"bootstrap": {"adminPasswordSecretRef": {"name": "missing"}}},
    "spec.policyOverrides": {"policyOverrides": {"configMapRef": {"name": "missing"}}},
    "spec.extraConfig[identity][driver]": {"extraConfig": {"identity": {"driver": "ldap"}}},
    "spec.image.tag": {"image": {"tag": "29.0.0"}},
}


@pytest.mark.parametrize("field", HOLDS)
async def test_hold_without_a_trial_names_its_field(env, field):
    before = await new_pod(env)

    await edit(env, **HOLDS[field])

    assert held_change_of(await env.keystone()).fields == (field,)
    assert await new_pod(env) == before


@pytest.mark.parametrize(("account", "delay"), [({}, 1), ({"username": "second"}, 5)])
async def test_refused_login_waits_longer_unless_the_served_one_resets_its_count(env, account, delay):
    key = Key(env.namespace, TRIALS[0])
    only_new_password_refused = 230
    await store(env, "keystone-db", password="mistyped", **account)
    await finish_job(env.client, await find_job(env.client, key), only_new_password_refused, "access denied")
    failed = await find_job(env.client, key)

    for minutes, is_repeated in ((delay - 1, False), (delay + 1, True)):
        env.later = timedelta(minutes=minutes)
        await env.drive()
        assert (await find_job(env.client, key) != failed) == is_repeated


CACHE_EDITS = {
    "removed": [{"cache": None}],
    "restored": [{"cache": None}, {"cache": SPEC["cache"]}],
    "moved": [{"cache": {"servers": ["other.test:11211"]}}],
    "longer list": [{"cache": {"servers": ["cache.test:11211", "b.test:11211", "c.test:11211"]}}],
    "turned off": [{"extraConfig": {"cache": {"enabled": "false"}}}],
}
PAUSE = "keystone-cache-pause"


@pytest.mark.parametrize("edits", CACHE_EDITS.values(), ids=CACHE_EDITS)
async def test_cache_is_paused_until_every_pod_has_its_new_settings(env, edits):
    env.running = ()

    for spec in edits:
        env.pods_ready = False
        await edit(env, **spec)
        assert PAUSE in await names(env, CONFIG_MAP)

        env.pods_ready = True
        await env.drive()
        assert PAUSE not in await names(env, CONFIG_MAP)


async def test_other_edits_do_not_pause_the_cache(env):
    env.pods_ready = False

    await edit(env, extraConfig={"token": {"expiration": "600"}})

    assert PAUSE not in await names(env, CONFIG_MAP)


async def running_mode(env):
    secret = await env.client.get(SECRET, Key(env.namespace, "keystone-db-connection"))
    return mode_of(secret_data(secret)["connection"].decode())


async def serve_unverified(env):
    """Leave the pods on a connection that ignores the CA, under a manifest without a mode."""
    await edit(env, database={"tls": {"mode": "require"}})
    await finish_trial(env, failed=False)
    await edit(env, database={"tls": {"mode": None}})


async def test_ca_without_a_mode_is_verified_once_that_passes(env):
    await serve_unverified(env)
    assert await running_mode(env) == "require"

    assert await finish_trial(env, failed=False) is None
    assert await running_mode(env) == "verify-full"


@pytest.mark.parametrize("served", [Outcome.PASSED, Outcome.UNREACHABLE])
async def test_stricter_default_that_fails_is_held_with_the_line_to_write(env, served):
    await serve_unverified(env)

    job = await find_job(env.client, Key(env.namespace, TRIALS[0]))
    await finish_job(env.client, job, Results(Outcome.FAILED, served).exit_code)
    await env.drive()

    held = held_change_of(await env.keystone())
    assert (held.fields, await running_mode(env)) == (("spec.database.tls.mode",), "require")
    assert "spec.database.tls.mode: require" in held.message

    await edit(env, database={"tls": {"mode": "require"}})
    assert (await env.conditions())["Ready"][0] == "True"


@pytest.mark.parametrize(
    ("lost", "default"), [(None, "disabled"), ({"mode": None, "caBundleSecretRef": None}, "require")]
)
@pytest.mark.parametrize("consent", ["state", "force"])
async def test_lost_tls_lines_are_held(env, lost, default, consent):
    await edit(env, database={"tls": lost})

    held = held_change_of(await env.keystone())
    assert (held.cause, await running_mode(env)) == ("UnsafeEdit", "verify-ca")
    assert TRIALS[0] not in await names(env, JOB)

    if consent == "force":
        await force(env, held.revision)
    else:
        await edit(env, database={"tls": {"mode": default}})
        await finish_trial(env, failed=False)
    assert await running_mode(env) == default


def test_admission_stores_no_tls_mode():
    tls = {"caBundleSecretRef": {"name": "ca"}}
    assert admission.default({"spec": {"database": {"host": "db", "tls": tls}}})["spec"]["database"]["tls"] == tls


@pytest.mark.parametrize(
    ("owned", "applied", "stays"),
    [
        ({"f:caBundleSecretRef": {}}, {}, False),
        ({"f:caBundleSecretRef": {}, "f:mode": {}}, {}, True),
        ({"f:caBundleSecretRef": {}}, {"mode": "require"}, True),
        (None, {}, True),
    ],
    ids=["defaulted", "stated", "stated by client-side apply", "untracked"],
)
async def test_stored_default_mode_gives_way_to_the_ca(env, owned, applied, stays):
    await edit(env, database={"tls": {"mode": "require"}})
    await finish_trial(env, failed=False)

    fields = {"f:spec": {"f:database": {"f:tls": owned} if owned else {"f:host": {}}}}
    entry = {"manager": "user", "operation": "Apply", "apiVersion": KIND.resource.api_version, "fieldsType": "FieldsV1"}
    annotations = {LAST_APPLIED: json.dumps({"spec": {"database": {"tls": applied}}})}
    metadata = {"managedFields": [entry | {"fieldsV1": fields}], "annotations": annotations}
    await env.client.patch(KIND.resource, env.key, {"metadata": metadata})
    await env.drive()

    assert ("mode" in (await env.keystone())["spec"]["database"]["tls"]) == stays
    assert (TRIALS[0] in await names(env, JOB)) != stays
