"""Run an Operator in the background of a test."""

import asyncio
import contextlib
from collections.abc import AsyncIterator, Sequence
from typing import Any

from tests.waiting import until

from moorage.core.backoff import Backoff
from moorage.kube.client import Client
from moorage.runtime.controller import Pace
from moorage.runtime.operator import Operator, Options
from moorage.runtime.spec import ControllerSpec

from .widget import CONTROLLER

QUICK = Pace(backoff=Backoff(base=0.01, cap=0.05))


@contextlib.asynccontextmanager
async def running_operator(
    client: Client, controllers: Sequence[ControllerSpec[Any, Any]] = (CONTROLLER,), options: Options | None = None
) -> AsyncIterator[Operator]:
    operator, stop = Operator(controllers, client, options or Options(pace=QUICK)), asyncio.Event()
    task = asyncio.create_task(operator.run(stop))
    try:
        await until(lambda: operator.working.is_set() or task.done())
        yield operator
    finally:
        stop.set()
        await task
