"""Check a database that is new to this Cinder before its schema is migrated (ADR 0025)."""

from __future__ import annotations

from moorage.cinder.workload.names import SCHEDULER
from moorage.cinder.workload.pods import with_defaults
from moorage.core.conditions import find
from moorage.openstack.adoption.decide import DatabaseCheck
from moorage.openstack.adoption.job import CONSENT, SUFFIX, check_job
from moorage.openstack.kinds import DEPLOYMENT
from moorage.runtime.pipeline import NOT_APPLICABLE

from .render import SharedObjects
from .state import CinderState, Plan, RuleResult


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
    check = database_check(state)
    cinder = state.cinder
    if not check.required:
        return Plan("Database", leftovers) if (leftovers := check.leftovers()) else NOT_APPLICABLE
    consent = cinder.metadata.annotations.get(CONSENT, "")
    settings = {"consent": consent, "table": "volume_types", "migrations": "cinder.db.migrations"}
    step = check.next_step(
        check_job(cinder.instance, with_defaults(cinder.spec.scheduler.deployment), settings), state.now
    )
    if isinstance(step, tuple):
        return Plan("Database", step) if step else NOT_APPLICABLE
    return step
