"""Run the Jobs that backends ask for to test their LDAP edits, and store the results. The backends judge them."""

import json
from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import Final

from moorage.core.meta import JsonObject, Key, annotations_of, controller_of, key_of, status_of, text_at
from moorage.core.secret_data import secret_bytes
from moorage.keystone.delivery.records.trial_request import (
    RESULT,
    ROLES,
    TRIAL_OF,
    TrialRequest,
    TrialResult,
    open_request,
    request_in,
    result_in,
)
from moorage.keystone.service.plan import Action, Plan, StoreResult
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import DEPLOYMENT, JOB, SECRET
from moorage.openstack.scripts.access_change import AccessChange
from moorage.openstack.trial.decide import Live
from moorage.openstack.trial.job import TrialCommand, script, trial_job, trial_template
from moorage.openstack.trial.results import Outcome, Results
from moorage.openstack.trial.run import Run, leftover
from moorage.openstack.workloads import jobs
from moorage.runtime.context import ReconcileContext
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied
from moorage.runtime.spec import Index

MAX_JOBS: Final = 4
"""One edit of a shared Secret changes many backends."""
SCRIPTS: Final = ("access_change.py", "directory_sample.py", "try_directory.py")
_TERMINATION_LOG: Final = "/dev/termination-log"


def _keystone_of(secret: JsonObject) -> Iterator[str]:
    if TRIAL_OF in annotations_of(secret) and (owner := controller_of(secret)):
        yield str(Key(key_of(secret).namespace, owner.key.name))


INDEX: Final = Index(SECRET, "keystone-service/directory-trials", _keystone_of)


def children(ctx: ReconcileContext, key: Key) -> Live:
    """Return the Secrets and Jobs of trials, including those of deleted backends."""
    keys = map(key_of, ctx.cache.list(SECRET, index=INDEX.name, value=str(key)))
    return {
        (kind.kind, item.name): obj for item in keys for kind in (JOB, SECRET) if (obj := ctx.cache.get(kind, item))
    }


def reported_changes(pods: Iterable[JsonObject]) -> dict[str, AccessChange]:
    """Return the comparisons that pods have left in their termination messages, by the Job's UID."""
    changes: dict[str, AccessChange] = {}
    for pod in pods:
        for container in status_of(pod).get("containerStatuses") or ():
            with suppress(ValueError, TypeError):  # the message of another container, or the end of a log
                change = AccessChange(**json.loads(text_at(container, "state", "terminated", "message")))
                changes |= {owner["uid"]: change for owner in pod["metadata"].get("ownerReferences", ())}

    return changes


def requested_urls(live: Live) -> Iterator[str]:
    """Yield the addresses that the Jobs must reach."""
    for secret in _secrets(live):
        if request := request_in(secret):
            yield from request.urls


def passwords(live: Live) -> list[dict[str, bytes]]:
    """Return the tested passwords, which no message may show."""
    found = (secret_bytes(secret, f"{role}.password") for secret in _secrets(live) for role in ROLES)
    return [{"password": password} for password in found if password]


def tested(state: KeystoneState) -> Satisfied | Plan:
    """Plan the writes that advance the backends' directory trials and remove leftover ones.

    The backends report the progress, and no other step waits for it.
    """
    backends = {item.name for item in state.inputs.backends if not item.terminating}
    needed = []
    actions: list[Action] = []

    for secret in _secrets(state.live):
        if request_in(secret) and annotations_of(secret)[TRIAL_OF] in backends:
            needed.append(secret)
        else:
            actions += leftover(JOB, state.child(JOB, key_of(secret).name), state.uid)
            actions += leftover(SECRET, secret, state.uid)

    for secret, request in _due(state, needed)[:MAX_JOBS]:
        actions += _advance(state, secret, request)
    return Plan("DirectoryTrial", tuple(actions)) if actions else NOT_APPLICABLE


def _secrets(live: Live) -> list[JsonObject]:
    return [child for child in live.values() if TRIAL_OF in annotations_of(child)]


def _due(state: KeystoneState, secrets: list[JsonObject]) -> list[tuple[JsonObject, TrialRequest]]:
    """Return the requests that may run now.

    Backends take turns with a password that the operator could not test, so a wrong one costs one bind in total.
    """

    def rank(secret: JsonObject) -> tuple[bool, bool, Key]:
        return not _has_job(state, secret), result_in(secret) is not None, key_of(secret)

    turns: dict[object, tuple[JsonObject, TrialRequest]] = {}
    for secret in sorted(secrets, key=rank):
        request = open_request(secret)
        if request is None:
            continue

        if not request.untested_user:
            turns[key_of(secret)] = secret, request
        elif not any(_is_refused_since(other, secret, request) for other in secrets if other is not secret):
            turns.setdefault(_login(secret), (secret, request))

    return [*turns.values()]


def _has_job(state: KeystoneState, secret: JsonObject) -> bool:
    job = state.child(JOB, key_of(secret).name)
    return job is not None and open_request(secret) is not None and _is_current(state, job, _job(state, secret))


def _login(secret: JsonObject) -> object:
    request = request_in(secret)
    return request and (request.urls, request.untested_user, secret_bytes(secret, "new.password"))


def _is_refused_since(other: JsonObject, secret: JsonObject, request: TrialRequest) -> bool:
    """Whether another Job had the same login refused after this request. Its backend has yet to notice that."""
    result = result_in(other)
    is_refused = result is not None and result.declared is Outcome.CREDENTIAL_REFUSED and result.at >= request.at
    return is_refused and _login(other) == _login(secret)


def _advance(state: KeystoneState, secret: JsonObject, request: TrialRequest) -> tuple[Action, ...]:
    name = key_of(secret).name
    desired = _job(state, secret)
    job = state.child(JOB, name)
    if job is None or not _is_current(state, job, desired) or jobs.job_state(job) not in ("complete", "failed"):
        return Run(job, state.pod_failures.get(name)).advance(desired, state.now, was_rejected=False).writes

    return (StoreResult(secret, RESULT, _result(state, request, job).model_dump_json()),)


def _is_current(state: KeystoneState, job: JsonObject, desired: JsonObject) -> bool:
    return state.owns(job) and jobs.input_hash(job) == jobs.input_hash(desired)


def _job(state: KeystoneState, secret: JsonObject) -> JsonObject:
    """Build the Job of a directory trial, with the version of its Secret as an input.

    Each request changes the Secret's version, so it gets a Job of its own.
    """
    name = key_of(secret).name
    keys = [key.partition(".") for key in sorted(secret["data"])]
    roles = {role: [file for prefix, _, file in keys if prefix == role] for role in ROLES}

    instance = state.keystone.instance
    command = TrialCommand((*script(*SCRIPTS), _TERMINATION_LOG), state.keystone.spec.pods)
    template = trial_template(instance, command, name, roles)

    if deployment := state.child(DEPLOYMENT, state.name):  # the declared image may be held back
        template["spec"]["containers"][0]["image"] = deployment["spec"]["template"]["spec"]["containers"][0]["image"]
    return trial_job(instance, name.removeprefix(f"{state.name}-"), [secret["metadata"]["resourceVersion"]], template)


def _result(state: KeystoneState, request: TrialRequest, job: JsonObject) -> TrialResult:
    """Read a finished Job. One whose pod reported nothing counts only against the new settings."""
    name, uid = job["metadata"]["name"], job["metadata"]["uid"]
    assumed = Outcome.PASSED if jobs.job_state(job) == "complete" else Outcome.FAILED
    results = state.trial_results.get(uid, Results(assumed, Outcome.PASSED))

    return TrialResult(
        attempt=request.attempt,
        at=state.now,
        trigger=request.trigger,
        declared=results.declared,
        in_effect=results.in_effect,
        change=state.trial_changes.get(uid),
        failure=f'Job "{name}": {state.pod_failures.get(name, "see its log")}',
    )
