"""A change by hand stays for as long as the backend or its ExternalKeystone is paused."""

import pytest
from tests.keystone.external.harness import BACKENDS, CLOUDS

from moorage.core.pause import PAUSE, PAUSED


@pytest.mark.parametrize(("name", "resource"), [("corp", BACKENDS), ("cloud", CLOUDS)])
async def test_a_disabled_domain_stays_disabled_until_the_pause_ends(env, name, resource):
    await env.add_keystone(domainConfig="API")
    await env.add_ldap()
    await env.converge()
    domain_id = env.cloud.domain_id("corp")

    await env.edit(name, resource, {PAUSE: "incident 12"})
    env.cloud.domains[domain_id]["enabled"] = False
    await env.converge()
    assert not env.cloud.domains[domain_id]["enabled"]
    assert await env.reason("Ready") == PAUSED
    assert ("Warning", PAUSED) in {(event.type, event.reason) for event in env.events}

    await env.edit(name, resource, {PAUSE: None})
    await env.converge()
    assert env.cloud.domains[domain_id]["enabled"]
    assert await env.reason("Ready") == "AllReady"


async def test_only_the_paused_backend_keeps_its_file(env):
    await env.add_keystone()
    await env.add_ldap()
    await env.add_ldap("other")
    await env.converge()

    await env.edit(annotations={PAUSE: "true"})
    for name in ("corp", "other"):
        await env.edit(name, ldap={"users": {"filter": "(ou=staff)"}})
    await env.converge()

    narrowed = {name: b"(ou=staff)" in content for name, content in (await env.files()).items()}
    assert narrowed == {"keystone.corp.conf": False, "keystone.other.conf": True}
