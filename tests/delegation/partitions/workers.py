"""API workers that have the filter with its default options, and get the tokens of a history."""

import asyncio
import math
import uuid

from tests.delegation.bounds import RETRY_BOUND
from tests.delegation.integrations.wsgi import default_filter
from tests.delegation.partitions.callers import Balancer
from tests.delegation.partitions.history import Kind, Outage, Request
from tests.delegation.partitions.site import PUBLIC_ENDPOINT
from tests.delegation.partitions.workload import NEEDED_ROLE

from moorage_auth.middleware.breaker import STALL_SECONDS

IDLE_SECONDS = 8
"""The mean pause of the worker behind the load balancer."""
ROUNDS_PER_PROCESS = 3


class Route(Balancer):
    """Records the failed requests of one worker, so that only a real outage can excuse it."""

    def __init__(self, recorder, ports):
        super().__init__(ports)
        self.worker = ""
        self.hold = self._observe
        self._recorder = recorder
        self._pending = {}
        self._last_stall = -math.inf

    def _observe(self, connection, data, is_request):
        """Count a request as an outage until a node has answered it. Hold no data."""
        outages = self._recorder.history.outages

        if is_request and data.startswith(b"GET "):
            self._pending[connection] = Outage(self.worker, self._recorder.now(), math.inf)
            outages.append(self._pending[connection])
        elif outage := self._pending.pop(connection, None):
            outage.end = self._recorder.now()
            is_answered = data.startswith((b"HTTP/1.1 2", b"HTTP/1.1 4"))
            is_slow = outage.end - outage.start >= STALL_SECONDS

            # After a stall, the worker fails at once until its retry in the background is answered.
            is_slow_retry = is_slow and outage.start - self._last_stall < RETRY_BOUND
            if is_answered and not is_slow_retry:
                outages.remove(outage)
            if is_slow and not is_answered:
                self._last_stall = outage.end

        return False


class Worker:
    """Is restarted after every `lifetime` rounds of requests."""

    def __init__(self, recorder, workload, route, label, lifetime=math.inf):
        self._recorder = recorder
        self._workload = workload
        self._route = route
        self._label = label
        self._lifetime = lifetime
        self._restart()

    async def call(self):
        for access in self._workload.for_workers():
            start = self._recorder.now()
            response = await asyncio.to_thread(self._filter, access.token)

            record = Request(Kind.FILTER, None, start, self._recorder.now(), _status(response), access.token_targets)
            record.worker = self._route.worker
            self._recorder.history.requests.append(record)

        self._rounds += 1
        if self._rounds == self._lifetime:
            self._restart()

    def _restart(self):
        self._rounds = 0
        self._route.worker = f"{uuid.uuid4().hex[:4]} ({self._label})"
        self._filter = default_filter(PUBLIC_ENDPOINT, f"http://{self._route.address}")


def _status(response):
    lacks_role = response.status_code == 200 and NEEDED_ROLE not in response.json["X-Roles"].split(",")
    return 403 if lacks_role else response.status_code


def start_workers(recorder, site, workload, stack):
    """Return each worker's action with its mean pause in seconds.

    Each node has a busy worker, which shares its faults. One more is often idle or new, and changes between the nodes.
    """

    def start(nodes, label, **options):
        route = Route(recorder, [node.public_port for node in nodes]).start()
        stack.callback(route.stop)
        return Worker(recorder, workload, route, label, **options).call

    busy = [(start([node], f"node {index}"), 1) for index, node in enumerate(site.nodes)]
    return [*busy, (start(site.nodes, "any node", lifetime=ROUNDS_PER_PROCESS), IDLE_SECONDS)]
