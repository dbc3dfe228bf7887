"""Keep workers from believing their cache while pods with other cache settings run (ADR 0011).

Such a pod revokes tokens in another cache, or in none. The workers see the pause as a file in a volume.
"""

from moorage.core.outcome import Waiting
from moorage.keystone.addresses import SAML_SUFFIX
from moorage.keystone.service.config.cache_backend import PAUSE_SUFFIX
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT
from moorage.render.bundle import Bundle
from moorage.render.ini import read_ini
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.pipeline import NOT_APPLICABLE, Satisfied
from moorage.runtime.projection import rolled_out

from . import old_pods


def pause(state: KeystoneState) -> Satisfied | Plan:
    """Run this before the Deployment is written."""
    if "CachePause" in state.done or not _cache_changes(state):
        return NOT_APPLICABLE

    manifest = state.keystone.instance.child(CONFIG_MAP, PAUSE_SUFFIX)
    data = {"paused": "Pods with different cache settings may be running."}
    return Plan("CachePause", (Ensure(CONFIG_MAP, {**manifest, "data": data}),))


def resume(state: KeystoneState) -> Satisfied | Plan | Waiting:
    """Run this after the Deployment has rolled out."""
    if state.cache_pause is None or not state.owns(state.cache_pause):
        return NOT_APPLICABLE

    saml = state.child(DEPLOYMENT, state.name + SAML_SUFFIX)
    if state.rolling_out or old_pods.draining(state) or (saml is not None and not rolled_out(saml)):
        return Waiting("WaitingForDeployment", "the cache is paused until the previous pods have stopped", after=2)
    return Plan("CachePause", (Remove(CONFIG_MAP, state.cache_pause),))


def _cache_changes(state: KeystoneState) -> bool:
    desired = state.desired.config
    if not (state.inputs.config_in_effect and isinstance(desired, Bundle)):
        return False

    before = read_ini(state.inputs.config_in_effect).get("cache", {})
    after = read_ini(desired.data["keystone.conf"].decode()).get("cache", {})
    return before != after and "memcache_servers" in {*before, *after}
