"""The API server stored a new secret, and neither its answer nor the watch says so: what applications read is never retired."""

from __future__ import annotations

import contextlib
from typing import Any

import pytest

from moorage.core.errors import MoorageError
from moorage.kube.client import Client
from moorage.kube.errors import ConnectionFailed, ServerError
from moorage.kube.resources import SECRETS
from moorage.pocketid.oidcclient.controller import CONTROLLER
from moorage.runtime.reconciler import Reconciler

from .scene import KEY, Scene
from .test_secret_reconcile import ready_client

LOST = (ServerError(504, "Timeout", "request did not complete"), ConnectionFailed("api", "no answer in time"))


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize("error", LOST, ids=lambda error: type(error).__name__)
async def test_a_secret_that_was_stored_without_a_word_goes_on_working(
    here: Scene, error: MoorageError, monkeypatch: pytest.MonkeyPatch
) -> None:
    old, replace = await ready_client(here), Client.replace

    async def unanswered(*arguments: Any) -> None:
        await replace(*arguments)
        monkeypatch.setattr(Client, "replace", replace)
        raise error

    await here.annotate(regenerate_client_secret="true")
    async with here.world() as world:
        monkeypatch.setattr(world.cache.reflector(SECRETS), "_take", lambda _event: None)
        monkeypatch.setattr(Client, "replace", unanswered)
        for _ in range(3):
            with contextlib.suppress(MoorageError):
                await Reconciler(CONTROLLER, world)(KEY)
            assert await here.proven() != old
