"""API workers with the real filter in front of `Nodes`, on a clock that moves only when a test moves it."""

import asyncio
import copy
import math
import multiprocessing
import sys
import threading
import time
import warnings
from contextlib import contextmanager
from types import SimpleNamespace

import aiohttp
from aiohttp import web
from aiohttp.test_utils import RawTestServer
from tests.delegation.bounds import RETRY_BOUND
from tests.delegation.integrations.wsgi import default_filter
from tests.delegation.revocations import PUBLIC_ENDPOINT

from moorage_auth.middleware import breaker

CLOCK_READERS = ("moorage_auth.middleware.", "moorage.delegation.tokens.revocation_list")
"""The modules that measure the age of a check."""


class Clock:
    """Moves the wall clock together with the monotonic clocks of the filter and of the nodes' revocation lists."""

    def __init__(self, traveller, patch):
        self.elapsed = 0
        self.error = 0
        self._traveller = traveller
        self._start = time.time()

        def monotonic():
            return 10_000 + self.elapsed

        for module in [module for name, module in list(sys.modules.items()) if name.startswith(CLOCK_READERS)]:
            if hasattr(module, "monotonic"):
                patch.setattr(module, "monotonic", monotonic)
            if getattr(module, "time", None) is time:
                patch.setattr(module, "time", SimpleNamespace(time=time.time, monotonic=monotonic))
        patch.setattr(breaker, "perf_counter", monotonic)  # a busy machine must not look like a hung service

    def advance(self, seconds):
        self.elapsed += seconds
        self.set_error(self.error)

    def set_error(self, error):
        """Step only the wall clock."""
        self.error = error
        self._traveller.move_to(self._start + self.elapsed + error)


class Worker:
    """One API process, and its route to the node that `choose_node` returns. That is None during an outage."""

    def __init__(self, name, clock, choose_node):
        self._name = name
        self._clock = clock
        self._choose_node = choose_node
        self._route = RawTestServer(self._forward)
        self.restart()

    def __str__(self):
        return f"child of the {self._name} worker" if self._child else f"{self._name} worker"

    async def start(self):
        await self._route.start_server(access_log=None)

    async def stop(self):
        await self._route.close()

    def restart(self):
        self._filter = None
        self._child = None
        self.answered_at = -math.inf
        """When a node last answered any request."""
        self._failed_at = -math.inf
        self.polled_at = {}
        """When a node last sent its revocation list, by domain."""
        self.refused = set()
        """The tokens that this process has refused since their access ended."""

    @property
    def has_just_failed(self):
        return self._clock.elapsed <= self._failed_at + RETRY_BOUND

    @contextmanager
    def forked(self):
        """Send the block's requests to a real child process. Its clock stands still, and the parent learns nothing."""
        parent = copy.copy(self)
        self.polled_at, self.refused = {}, set()
        self._child, connection = multiprocessing.Pipe()

        process = multiprocessing.get_context("fork").Process(target=self._serve, args=(connection,))
        with warnings.catch_warnings(action="ignore", category=DeprecationWarning), connection:
            process.start()  # Python warns about the test's other threads, which are idle

        try:
            yield
        finally:
            process.kill()
            process.join()
            self._child.close()
            vars(self).update(vars(parent))

    async def call(self, token):
        """Return the status and the roles that the application saw, once the background checks have finished."""
        self._filter = self._filter or default_filter(PUBLIC_ENDPOINT, str(self._route.make_url("")))
        return await asyncio.to_thread(self._call_child if self._child else self._call_and_settle, token)

    def _call_child(self, token):
        self._child.send(token)
        return self._child.recv()

    def _serve(self, connection):
        while True:
            connection.send(self._call_and_settle(connection.recv()))

    def _call_and_settle(self, token):
        earlier = set(threading.enumerate())
        response = self._filter(token)

        while started := [each for each in set(threading.enumerate()) - earlier if each.name == "delegation-refresh"]:
            started[0].join()

        roles = response.json["X-Roles"].split(",") if response.status_code == 200 else []
        return response.status_code, roles

    async def _forward(self, request):
        response = await self._ask_node(request)

        if response.status >= 500:
            self._failed_at = self._clock.elapsed
        else:
            self.answered_at = self._clock.elapsed

        if response.status == 200 and request.path.endswith("/jwks/revocation"):
            self.polled_at[request.path.split("/")[3]] = self._clock.elapsed
        return response

    async def _ask_node(self, request):
        """Leave out `Retry-After`, because the filter would sleep and ask the same node again."""
        node = self._choose_node()
        if node is None:
            return web.Response(status=503)

        try:
            async with node.session.get(node.public + request.raw_path, headers=request.headers) as response:
                body = await response.read()
        except aiohttp.ClientError:
            return web.Response(status=503)

        return web.Response(status=response.status, body=body, content_type=response.content_type)
