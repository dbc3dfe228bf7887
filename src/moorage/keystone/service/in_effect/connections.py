"""Keep a Keystone on its working database and cache until changed settings have passed their trial."""

from dataclasses import replace

from moorage.core.meta import JsonObject, value_at
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.service import Keystone
from moorage.openstack.trial import cache, database
from moorage.openstack.trial.connection import Connection, Unusable
from moorage.openstack.trial.decide import Live, Trial, connection_in_effect
from moorage.openstack.trial.job import TrialCommand, script
from moorage.render.ini import read_ini

from .cache_replicas import NOT_SHARED, several_replicas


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
