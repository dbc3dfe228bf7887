"""Partial security contexts keep the hardening, and another LDAP identifier is held back."""

import pytest

from moorage.app.resources.status import held_change
from moorage.core.edits import FORCE_ROLLOUT
from moorage.kube.resources import DEPLOYMENTS
from moorage.pocketid.instance.workload import ldap, pods
from moorage.pocketid.types.instance import KIND

from .harness import IMAGE, LDAP

POD = {
    "runAsNonRoot": True,
    "runAsUser": 1000,
    "runAsGroup": 1000,
    "fsGroup": 1000,
    "seccompProfile": {"type": "RuntimeDefault"},
}
CONTAINER = {"allowPrivilegeEscalation": False, "readOnlyRootFilesystem": True, "capabilities": {"drop": ["ALL"]}}
AS_ROOT = {"capabilities": {"drop": ["ALL"], "add": ["CHOWN", "DAC_OVERRIDE", "SETGID", "SETUID"]}}
ROOT_INIT = {"name": "chown", "image": IMAGE, "securityContext": {"runAsUser": 0}}


async def contexts(env):
    template = (await env.workload())["spec"]["template"]
    return template["spec"]["securityContext"], pods.server_container(template)["securityContext"]


@pytest.mark.parametrize(
    ("spec", "pod", "container"),
    [
        ({"podSecurityContext": {"fsGroup": 2000}}, {"fsGroup": 2000}, {}),
        ({"containerSecurityContext": {"readOnlyRootFilesystem": False}}, {}, {"readOnlyRootFilesystem": False}),
        (
            {"containerSecurityContext": {"capabilities": {"add": ["NET_BIND_SERVICE"]}}},
            {},
            {"capabilities": {"drop": ["ALL"], "add": ["NET_BIND_SERVICE"]}},
        ),
        ({"podSecurityContext": {"runAsUser": 0}}, {"runAsUser": 0, "runAsNonRoot": False}, AS_ROOT),
        ({"containerSecurityContext": {"runAsUser": 0}}, {}, {"runAsUser": 0, "runAsNonRoot": False, **AS_ROOT}),
        ({"podTemplate": {"spec": {"initContainers": [ROOT_INIT]}}}, {"runAsNonRoot": False}, {}),
    ],
)
async def test_a_partial_context_is_merged_over_the_defaults(env, spec, pod, container):
    await env.create(**spec)
    await env.drive()
    assert await contexts(env) == (POD | pod, CONTAINER | container)


async def test_a_privileged_container_may_escalate(env):
    await env.create(containerSecurityContext={"privileged": True})
    await env.drive()
    assert "allowPrivilegeEscalation" not in (await contexts(env))[1]


async def test_a_distroless_server_without_a_user_id_keeps_the_images_user(env):
    await env.create(image="pocket-id:v2.19.3-distroless", podSecurityContext={"fsGroup": 2000})
    await env.drive()
    earlier = {"securityContext": dict.fromkeys(POD) | {"fsGroup": 2000}}
    await env.client.patch(DEPLOYMENTS, env.key, {"spec": {"template": {"spec": earlier}}})
    await env.drive()
    assert (await contexts(env))[0] == POD | {"runAsUser": 65532, "fsGroup": 2000}


async def test_another_ldap_identifier_is_held_until_forced(env):
    await env.create(ldap=LDAP | {"attributes": {"userUniqueIdentifier": "entryUUID", "groupUniqueIdentifier": "cn"}})
    await env.drive()
    for before, after in (("entryUUID", "uid"), ("uid", "mail")):
        await env.edit(ldap={"attributes": {"userUniqueIdentifier": after}})
        await env.drive()
        reason, message = await env.ready_status()
        assert (reason, env.pod_env[ldap.USER_ID]) == ("False/ChangeHeldBack", before)
        forced = {FORCE_ROLLOUT: held_change(await env.client.get(KIND.resource, env.key)).revision}
        assert f"{FORCE_ROLLOUT}={forced[FORCE_ROLLOUT]}" in message
        await env.client.patch(KIND.resource, env.key, {"metadata": {"annotations": forced}})
        await env.drive()
        assert env.pod_env[ldap.USER_ID] == after
