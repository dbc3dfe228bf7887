"""A secret that the API server stored is not retired, even if both the response and the watch event are lost."""

import contextlib
from typing import Any

import pytest

from moorage.core.errors import MoorageError
from moorage.kube.client import Client
from moorage.kube.errors import ConnectionFailed, ServerError
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.runtime.reconciler import Reconciler

from .harness import KEY, Harness, create_ready_client

LOST = (ServerError(504, "Timeout", "request did not complete"), ConnectionFailed("api", "no answer in time"))


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize("error", LOST, ids=lambda error: type(error).__name__)
async def test_secret_stored_with_a_lost_response_keeps_working(
    env: Harness, error: MoorageError, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, replace = await create_ready_client(env), Client.replace

    async def unanswered(*arguments: Any) -> None:
        await replace(*arguments)
        monkeypatch.setattr(Client, "replace", replace)
        raise error

    await env.annotate(regenerate_client_secret="true")
    async with env.context() as ctx:
        monkeypatch.setattr(ctx.cache.reflector(SECRETS), "_take", lambda _event: None)
        monkeypatch.setattr(Client, "replace", unanswered)
        for _ in range(3):
            with contextlib.suppress(MoorageError):
                await Reconciler(CONTROLLER, ctx)(KEY)
            assert await env.verified_secret() != old
