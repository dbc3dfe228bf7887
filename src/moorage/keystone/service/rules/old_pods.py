"""Keep what old pods need until they have stopped.

A Deployment counts as rolled out as soon as its last old pod is terminating. That pod still gets connections until
every kube-proxy has dropped its endpoint, and then finishes its requests.
"""

from moorage.core import cron
from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.keystone.addresses import PORT, SAML_SUFFIX
from moorage.keystone.delivery.assembly.federation import CONFIG_VOLUME
from moorage.keystone.service.manifests import federated_pods
from moorage.keystone.service.manifests.network import Serving, network_policy
from moorage.keystone.service.render import workload
from moorage.keystone.service.state import KeystoneState, mounted
from moorage.openstack.kinds import DEPLOYMENT, NETWORK_POLICY, SERVICE
from moorage.openstack.workloads.manifests import allowed_ports
from moorage.render.bundle import Bundle
from moorage.runtime.drift import contains
from moorage.runtime.projection import rolled_out


def draining(state: KeystoneState) -> bool:
    """Whether a pod may be within its termination grace period. One that is stuck on a lost node does not count."""
    if state.name in state.rolling_out:
        return True

    deadlines = (cron.moment(pod["metadata"].get("deletionTimestamp")) for pod in state.pods)
    return any(deadline is not None and deadline > state.now for deadline in deadlines)


def have_leftovers(state: KeystoneState) -> bool:
    """Whether something exists that only old pods need. Their termination is not watched, so they must be listed."""
    service = state.child(SERVICE, state.name)
    by_number = service and any(isinstance(port.get("targetPort"), int) for port in service["spec"].get("ports") or ())
    saml = state.child(DEPLOYMENT, state.name + SAML_SUFFIX)
    return bool(by_number or (saml and not state.forwards_saml) or state.cache_pause or _policy_narrows(state))


def policy(state: KeystoneState) -> JsonObject | None:
    """Build the NetworkPolicy, if one is declared. Ports open before a rollout, and close after it."""
    live = state.child(NETWORK_POLICY, state.name)
    deployment = state.child(DEPLOYMENT, state.name)
    if state.keystone.spec.network_policy is None or deployment is None or _replaced(state, deployment):
        return _final_policy(state)
    ports = {_port(state), federated_pods.PORT if mounted(deployment, CONFIG_VOLUME) else PORT}
    if live is None:  # nothing tells which port the pods before the current template use
        serving = Serving((PORT, federated_pods.PORT), state.forwards_saml, state.inputs.declared_ports)
    else:
        forwards = state.forwards_saml or state.child(DEPLOYMENT, state.name + SAML_SUFFIX) is not None
        ports |= _ingress_ports(live) & {PORT, federated_pods.PORT}
        serving = Serving(tuple(ports), forwards, allowed_ports(live) | state.inputs.declared_ports)
    return network_policy(state.keystone, state.inputs.backends, serving)


def _final_policy(state: KeystoneState) -> JsonObject | None:
    live = state.child(NETWORK_POLICY, state.name)
    kept = allowed_ports(live) if live and state.inputs.held_federation else frozenset()
    kept |= state.inputs.declared_ports
    return network_policy(state.keystone, state.inputs.backends, Serving((_port(state),), state.forwards_saml, kept))


def _policy_narrows(state: KeystoneState) -> bool:
    live = state.child(NETWORK_POLICY, state.name)
    final = _final_policy(state)
    if live is None or final is None:
        return False
    return bool(_ingress_ports(live) - _ingress_ports(final) or allowed_ports(live) - allowed_ports(final))


def _replaced(state: KeystoneState, deployment: JsonObject) -> bool:
    """Whether every running pod has the desired template."""
    found = state.desired
    if not (isinstance(found.config, Bundle) and isinstance(found.connection, SecretText)):
        return False
    desired = next(
        item.manifest
        for item in workload(state.keystone, found)
        if item.resource == DEPLOYMENT and item.manifest["metadata"]["name"] == state.name
    )
    current = contains(deployment["spec"]["template"], desired["spec"]["template"])
    return current and rolled_out(deployment) and not draining(state)


def _ingress_ports(policy: JsonObject) -> set[int]:
    rules = policy["spec"].get("ingress") or ()
    return {port["port"] for rule in rules for port in rule.get("ports") or () if isinstance(port.get("port"), int)}


def _port(state: KeystoneState) -> int:
    return federated_pods.PORT if state.desired.sidecar else PORT
