"""The status write that makes a backend Ready also has its verdict, so that no second reconcile is needed."""

from itertools import repeat
from unittest.mock import AsyncMock

import pytest
from tests.keystone.backend.harness import KEY, conditions, harness
from tests.keystone.external.harness import probing_with

from moorage.core.health import health_of
from moorage.core.outcome import Done
from moorage.keystone.backend.clients.ldap.result import Impact, ProbeResult
from moorage.keystone.backend.controller import CONTROLLER
from moorage.keystone.backend.reconcile.ldap import lookups, observe
from moorage.keystone.backend.reconcile.ldap.external.state import UNUSABLE, UserLookup
from moorage.keystone.backend.reconcile.rule import HEALTHY_POLL
from moorage.openstack.identity.errors import NotConnected
from moorage.runtime.reconciler import Reconciler

ANSWERS = ProbeResult("True", "DirectoryAnswers", "bind works", user="fry")
SUSPECT = ProbeResult("False", "ReferralsFollowed", "the fix", Impact.NO_GROUPS, user="fry")


@pytest.fixture(params=["already mounted", "after a rollout"])
def first_status(request, tmp_path, monkeypatch):
    """Returns the outcome of the first reconcile in which the pods have the file, and the backend after it."""

    async def reconcile(probed, lookup):
        for module in (lookups, observe):
            monkeypatch.setattr(module, "find_user", AsyncMock(side_effect=repeat(lookup)))

        async with harness(tmp_path) as env, probing_with(lambda _: probed):
            await env.backend()
            await env.edit(ldap={"url": f"ldap://127.0.0.1:{env.stub.port}"})
            if request.param == "after a rollout":
                async with env.context() as ctx:
                    await Reconciler(CONTROLLER, ctx)(KEY)

            await env.attach(KEY.name)
            async with env.context() as ctx:
                return await Reconciler(CONTROLLER, ctx)(KEY), await env.stored()

    return reconcile


@pytest.mark.parametrize(("result", "verdict"), [("Found", "Working"), (UNUSABLE, "Failing")])
async def test_verdict_is_written_with_ready(first_status, result, verdict):
    outcome, stored = await first_status(ANSWERS, UserLookup(result, "fry"))

    assert (conditions(stored)["Ready"], health_of(stored).verdict) == ("True/AllReady", verdict)
    assert outcome == Done(after=HEALTHY_POLL)


async def test_backend_whose_logins_fail_is_not_ready_first(first_status):
    _, stored = await first_status(SUSPECT, UserLookup(UNUSABLE, "500"))

    assert conditions(stored)["ConfigProjected"] == f"False/{UNUSABLE}"


async def test_lost_first_request_is_repeated_soon(first_status):
    outcome, stored = await first_status(ANSWERS, NotConnected("GET", "connection refused"))

    assert health_of(stored).verdict == "Unknown"
    assert outcome.after < HEALTHY_POLL
