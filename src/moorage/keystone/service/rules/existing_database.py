"""Check a database that is new to this Keystone before anything writes to it (ADR 0025)."""

from dataclasses import replace

from moorage.core.conditions import find
from moorage.core.holds import requested_force  # noqa: TID251 - the Job judges the force
from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled, Waiting
from moorage.core.secret import SecretText
from moorage.keystone.service.config.conf import CREDENTIAL_KEYS
from moorage.keystone.service.keys.repository import version_of
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.adoption.decide import DatabaseCheck
from moorage.openstack.adoption.job import CONSENT, SUFFIX, check_job
from moorage.openstack.kinds import SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.trial.connection import Connection
from moorage.openstack.trial.database import url_of
from moorage.openstack.workloads.pods import Volume, secret_volume
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied


def database_check(state: KeystoneState) -> DatabaseCheck:
    keystone = state.keystone
    stored = find(state.stored, "DatabaseReady")
    assert isinstance(state.desired.connection, SecretText)
    return DatabaseCheck(
        instance=keystone.instance,
        connection=state.desired.connection.reveal(),
        live=state.live,
        deployed=state.was_deployed,
        findings=state.database_findings,
        pod_failure=state.pod_failures.get(f"{state.name}-{SUFFIX}"),
        stored=stored if stored and stored.observed_generation == keystone.metadata.generation else None,
    )


def checked(state: KeystoneState) -> Satisfied | Plan | Waiting | Stalled:
    if state.is_moving:  # the Job is that of `move_step`
        return NOT_APPLICABLE

    check = database_check(state)
    step = check.next_step(_job(state, check.instance), state.now) if check.required else check.leftovers()
    if isinstance(step, tuple):
        return Plan("Database", step) if step else NOT_APPLICABLE
    return step


def move_step(state: KeystoneState) -> Plan | Waiting | Stalled | None:
    """Check the declared server while the pods use the previous one. Return None once it has passed."""
    trial = state.inputs.database_trial
    assert trial is not None
    assert isinstance(trial.declared, Connection)

    check = replace(database_check(state), instance=trial.instance, connection=url_of(trial.declared).reveal())
    step = check.until_passed(_job(state, trial.instance), state.now)
    return Plan("Database", step) if isinstance(step, tuple) else step


def _job(state: KeystoneState, instance: ServiceInstance) -> JsonObject:
    """Build the Job that checks whether the database holds another Keystone's data, or lacks this one's.

    Keys are generated only after the check, so that users can supply the ones that belong to the database.
    """
    keystone = state.keystone
    keys = f"{state.name}-credential-keys"
    password = f"{state.name}-bootstrap"
    identity = {
        "user": keystone.spec.bootstrap.admin_user,
        "passwordVersion": version_of(state.child(SECRET, password) or {"metadata": {}}),
        "domain": (keystone.spec.extra_config or {}).get("identity", {}).get("default_domain_id", "default"),
        "region": keystone.spec.bootstrap.region,
        "endpoints": keystone.catalog_endpoints,
        "keys": CREDENTIAL_KEYS,
        "keysSecret": keys,
    }
    settings = {
        "consent": keystone.metadata.annotations.get(CONSENT, ""),
        "table": "user",
        "migrations": "keystone.common.sql.migrations",
        "identity": identity,
        "hadData": state.was_deployed,
    }
    if forced := requested_force(keystone.metadata.annotations):
        settings["forced"] = forced

    volume = secret_volume("credential-keys", CREDENTIAL_KEYS, keys)
    optional = Volume(volume.name, volume.path, {"secret": {**volume.source["secret"], "optional": True}})
    source = {"secretKeyRef": {"name": password, "key": "password", "optional": True}}
    env = [{"name": "ADMIN_PASSWORD", "valueFrom": source}]
    return check_job(instance, keystone.spec.pods, settings, [optional], env)
