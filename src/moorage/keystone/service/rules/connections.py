"""Keep a Keystone on its working database and cache until changed settings have passed their trial."""

from dataclasses import replace

from moorage.core.edits import HeldChange, combined
from moorage.core.meta import JsonObject, value_at
from moorage.core.outcome import Stalled, Waiting
from moorage.keystone.service.in_effect.cache_replicas import NOT_SHARED, several_replicas
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.render import Inputs
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.service import Keystone
from moorage.openstack.external.rules import feature_problem
from moorage.openstack.trial import cache, database
from moorage.openstack.trial.connection import Connection, Unusable
from moorage.openstack.trial.decide import Live, Progress, Trial, connection_in_effect
from moorage.openstack.trial.job import TrialCommand, script
from moorage.render.ini import read_ini
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied

from . import existing_database as adoption


def with_database_in_effect(inputs: Inputs, trial: Trial) -> Inputs:
    current = trial.current
    if not isinstance(current, Connection):
        return replace(inputs, database_trial=trial)

    keystone = inputs.keystone.with_spec(database=database.database_of(trial.instance, current))
    return replace(inputs, keystone=keystone, database_trial=trial, connection=database.url_of(current))


def with_cache_in_effect(inputs: Inputs, live: Live, memcached: JsonObject | None) -> Inputs:
    """Substitute the cache in effect while the declared one is held. `memcached` is the object of a `clusterRef`."""
    keystone = inputs.keystone
    instance = keystone.instance
    declared = cache.cache_connection(keystone.spec.cache, (keystone.spec.extra_config or {}).get("cache"))

    in_effect = None
    if declared.values and inputs.config_in_effect:
        in_effect = connection_in_effect(instance, cache.NAME, live) or cache.cache_in_effect(
            read_ini(inputs.config_in_effect)
        )

    # Pods that already use such a Memcached keep it, because a busy cloud may not be able to serve without a cache.
    tested: Connection | Unusable = declared
    if (fault := several_replicas(memcached)) and _servers(in_effect) != _servers(declared):
        field = "spec.cache.clusterRef"
        tested = Unusable(field, NOT_SHARED, f"{field}: the Memcached {fault}")
        in_effect = in_effect or cache.cache_connection(None, None)

    command = TrialCommand(script("try_cache.py"), keystone.spec.pods)
    trial = Trial(instance, cache.NAME, tested, in_effect, command, keystone.metadata.annotations)
    if in_effect is not None and trial.is_pending:
        keystone = _with_cache(keystone, in_effect)
    return replace(inputs, keystone=keystone, cache_trial=trial)


def _servers(connection: Connection | None) -> object:
    return value_at(connection.settings, "cache", "servers") if connection else None


def _with_cache(keystone: Keystone, connection: Connection) -> Keystone:
    settings, options = cache.cache_of(connection)
    return keystone.with_spec(cache=settings, extra_config={**(keystone.spec.extra_config or {}), "cache": options})


def database_tested(state: KeystoneState) -> Satisfied | Plan | Waiting | Stalled:
    """Advance the trial of the declared database.

    Another server must also pass the check of its contents, which a forced trial does not skip.
    """
    progress = _progress(state, state.inputs.database_trial)
    if progress.accepts and state.is_moving and (step := adoption.move_step(state)):
        return step
    if progress.writes:
        return Plan("Database", progress.writes)

    if progress.held and not progress.held.revision:  # the rule for the Secret or the cluster reports it
        return NOT_APPLICABLE
    return progress.waiting or NOT_APPLICABLE


def cache_tested(state: KeystoneState) -> Satisfied | Plan | Waiting:
    progress = _progress(state, state.inputs.cache_trial)
    return Plan("Cache", progress.writes) if progress.writes else progress.waiting or NOT_APPLICABLE


def migration_blocker(state: KeystoneState) -> Waiting | None:
    """Return the reason why a database migration must wait, or None.

    A migration needs a healthy cluster, and must not reach the server that the user is moving away from.
    """
    problem = feature_problem(state, "DatabaseCluster")
    if problem is None and state.is_moving:
        return Waiting("WaitingForDatabase", "the upgrade waits for the move to the declared database", after=10)
    return problem


def held_change(state: KeystoneState) -> HeldChange | None:
    return combined(_progress(state, trial).held for trial in (state.inputs.database_trial, state.inputs.cache_trial))


def _progress(state: KeystoneState, trial: Trial | None) -> Progress:
    return trial.progress(state.live, state.now, state.pod_failures, state.trial_results) if trial else Progress()
