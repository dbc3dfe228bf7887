"""Check a database that is new to this Cinder before its schema is migrated (ADR 0025)."""

from dataclasses import replace
from typing import Final

from moorage.cinder.service.render import SharedObjects
from moorage.cinder.service.state import CinderState, Plan, RuleResult
from moorage.cinder.types.service import Cinder
from moorage.cinder.workload.names import SCHEDULER
from moorage.cinder.workload.pods import with_defaults
from moorage.core.conditions import find
from moorage.core.holds import requested_force  # noqa: TID251 - the Job judges the force
from moorage.core.meta import JsonObject
from moorage.core.outcome import Stalled, Waiting
from moorage.openstack.adoption.decide import DatabaseCheck
from moorage.openstack.adoption.job import CONSENT, SUFFIX, check_job
from moorage.openstack.kinds import DEPLOYMENT
from moorage.openstack.trial.connection import Connection
from moorage.openstack.trial.database import NAME, url_of
from moorage.openstack.trial.decide import in_effect_suffix
from moorage.openstack.workloads.pods import Volume, secret_volume
from moorage.runtime.pipeline import NOT_APPLICABLE

_SERVED: Final = "/etc/served-database"
"""The Job's directory with the connection in use, whose records the declared database must have too."""


def database_check(state: CinderState) -> DatabaseCheck:
    cinder = state.cinder
    stored = find(state.stored, "DatabaseReady")
    assert isinstance(state.rendered, SharedObjects)
    return DatabaseCheck(
        instance=cinder.instance,
        connection=state.rendered.credentials.connection.reveal(),
        live=state.live,
        deployed=bool(state.owned(DEPLOYMENT, SCHEDULER) or state.owned(DEPLOYMENT) or state.installed),
        findings=state.database_findings,
        pod_failure=state.pod_failures.get(f"{state.name}-{SUFFIX}"),
        stored=stored if stored and stored.observed_generation == cinder.metadata.generation else None,
    )


def checked(state: CinderState) -> RuleResult:
    if state.is_moving:  # the Job is that of `move_step`
        return NOT_APPLICABLE

    check = database_check(state)
    job = _job(state.cinder, was_deployed=check.deployed)
    step = check.next_step(job, state.now) if check.required else check.leftovers()
    if isinstance(step, tuple):
        return Plan("Database", step) if step else NOT_APPLICABLE
    return step


def move_step(state: CinderState) -> Plan | Waiting | Stalled | None:
    """Check the declared server while the pods use the previous one. Return None once it has passed."""
    trial = state.trials.database
    assert isinstance(trial.declared, Connection)

    check = replace(database_check(state), instance=trial.instance, connection=url_of(trial.declared).reveal())
    step = check.until_passed(_job(state.declared, was_deployed=True), state.now)
    return Plan("Database", step) if isinstance(step, tuple) else step


def _job(cinder: Cinder, *, was_deployed: bool) -> JsonObject:
    placement = with_defaults(cinder.spec.scheduler.deployment)
    consent = cinder.metadata.annotations.get(CONSENT, "")
    settings = {
        "consent": consent,
        "table": "volume_types",
        "migrations": "cinder.db.migrations",
        "hadData": was_deployed,
    }

    # Stranded volumes must not delay a running Cinder's move to another server. Its status names them.
    if not was_deployed:
        settings["volumeHost"] = cinder.metadata.name
        return check_job(cinder.instance, placement, settings)

    settings["served"] = _SERVED
    if forced := requested_force(cinder.metadata.annotations):
        settings["forced"] = forced

    record = secret_volume("served", _SERVED, f"{cinder.metadata.name}-{in_effect_suffix(NAME)}")
    optional = Volume(record.name, record.path, {"secret": {**record.source["secret"], "optional": True}})
    return check_job(cinder.instance, placement, settings, [optional])
