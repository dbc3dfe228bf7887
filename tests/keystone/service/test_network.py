"""The NetworkPolicy of a federated Keystone before, during and after a rollout."""

from dataclasses import replace
from typing import Any

import pytest
from tests.keystone.service import federated, given

from moorage.core.meta import JsonObject
from moorage.keystone.service.decide import decide
from moorage.keystone.service.manifests.network import Serving, network_policy
from moorage.keystone.service.plan import Plan
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import NETWORK_POLICY
from moorage.runtime.children import Ensure

POLICY = {"ingress": [{"podSelector": {}}]}
OIDC = {"name": "acme", "type": "OIDC", "issuer": "https://idp.acme.test:8443/a"}


def case(*backends: dict[str, Any], **more: Any) -> dict[str, Any]:
    keystone = given.keystone({"networkPolicy": POLICY, "federation": federated.FEDERATION})
    wire = {"metadata": {"name": "keystone"}, "spec": keystone.spec.to_wire()}
    return {"keystone": wire, "backends": list(backends), "world": "settled", **more}


def ingress(policy: JsonObject) -> list[int]:
    return [port["port"] for port in policy["spec"]["ingress"][0]["ports"]]


def egress(policy: JsonObject) -> list[int]:
    return [port["port"] for port in policy["spec"]["egress"][1]["ports"]]


def applied(state: KeystoneState) -> JsonObject:
    """Return the policy that is applied before the Deployment changes."""
    state = replace(state, done=state.done - {"NetworkPolicy"})
    while isinstance(plan := decide(state), Plan):
        for action in plan.actions:
            if isinstance(action, Ensure) and action.resource == NETWORK_POLICY:
                return action.manifest
        state = given.simulate(state, plan)
    raise AssertionError("no policy is applied")


@pytest.mark.case("K15")
def test_ports_of_providers_are_open() -> None:
    found = given.inputs(case(OIDC, {"name": "dir", "url": "ldaps://d.acme.test:1636"}))
    policy = network_policy(found.keystone, found.backends)
    assert policy is not None
    assert {8443, 1636} <= set(egress(policy))


@pytest.mark.case("K15")
def test_terminating_backend_opens_no_port() -> None:
    found = given.inputs(case({**OIDC, "deleting": True}))
    policy = network_policy(found.keystone, found.backends)
    assert policy is not None
    assert 8443 not in egress(policy)


def test_both_ports_are_open_only_during_a_rollout() -> None:
    assert ingress(applied(given.snapshot(case(OIDC, before={"backends": []})))) == [5000, 5050]
    assert ingress(applied(given.snapshot(case(OIDC)))) == [5050]
    assert ingress(applied(given.snapshot(case(before={"backends": [OIDC]})))) == [5000, 5050]
    assert ingress(applied(given.snapshot(case()))) == [5000]


@pytest.mark.case("K22")
def test_only_keystone_pods_reach_the_saml_pod() -> None:
    found = given.inputs(case(OIDC))
    policy = network_policy(found.keystone, found.backends, Serving((5050,), forwards=True))
    assert policy is not None
    ours = {"podSelector": policy["spec"]["podSelector"]}
    assert policy["spec"]["ingress"][1] == {"from": [ours], "ports": [{"protocol": "TCP", "port": 5050}]}
    assert 5050 in egress(policy)
