"""Callers that know only a load balancer, and try again when a node fails."""

import asyncio
from itertools import cycle

import aiohttp
from keystoneauth1.exceptions import HttpError
from keystoneauth1.session import Session
from tests.delegation.harness import spiffe_id
from tests.delegation.partitions.history import UNAVAILABLE, Kind, Request
from tests.real.relay import Relay

from moorage_auth.plugins import ServiceGrant

ATTEMPTS = 3
"""Enough to visit every node."""


class Balancer(Relay):
    """Gives each new connection to the next port. Like a Service before its probes fail, it keeps a failed node."""

    def __init__(self, ports):
        self._targets = cycle([("127.0.0.1", port) for port in ports])
        super().__init__(next(self._targets), new_filter=self._advance)

    def _advance(self):
        self.target = next(self._targets)
        return lambda _data: True


class ValidatingApi:
    """Validates a token. Like `auth_token`, it sends each further attempt on the same connection, if that is open."""

    def __init__(self, recorder, access, url):
        self._recorder = recorder
        self._headers = {"X-Auth-Token": access.token, "X-Subject-Token": access.token}
        self._url = f"{url}/v3/auth/tokens?nocatalog"

    async def call(self):
        start = self._recorder.now()

        statuses = []
        async with aiohttp.ClientSession() as session:
            for _ in range(ATTEMPTS):
                async with session.get(self._url, headers=self._headers) as response:
                    await response.read()
                statuses.append(response.status)
                if response.status != UNAVAILABLE:
                    break

        record = Request(Kind.CALL, None, start, self._recorder.now(), statuses[-1], detail=f"(an API) {statuses}")
        record.has_retried = len(statuses) > 1
        self._recorder.history.requests.append(record)


class RedeemingService:
    """Redeems a grant with the keystoneauth plugin, which has its own retries."""

    def __init__(self, recorder, access, url):
        self._recorder = recorder
        self._url = url

        service = recorder.services[0]
        cert, key = service.authority.x509_svid(spiffe_id(access.client), service.directory / access.client)
        self._options = {
            "grant_id": access.grant["id"],
            "domain_id": access.grant["domain_id"],
            "svid_cert": str(cert),
            "svid_key": str(key),
            "bundle": str(service.directory / "dev/ca.pem"),
        }

    async def call(self):
        start = self._recorder.now()
        session = Session(ServiceGrant(self._url, **self._options))

        status, detail = 200, "(the plugin)"
        try:
            await asyncio.to_thread(session.get_token)
        except HttpError as error:
            status, detail = error.http_status, f"(the plugin) {error}"

        record = Request(Kind.CALL, None, start, self._recorder.now(), status, detail=detail)
        self._recorder.history.requests.append(record)


def start_callers(recorder, site, access, stack):
    """Each caller has a balancer of its own, so that its attempts visit the nodes in turn."""
    public = _start_balancer([node.public_port for node in site.nodes], stack)
    internal = _start_balancer([node.internal_port for node in site.nodes], stack)
    return ValidatingApi(recorder, access, f"http://{public}"), RedeemingService(
        recorder, access, f"https://{internal}"
    )


def _start_balancer(ports, stack):
    balancer = Balancer(ports).start()
    stack.callback(balancer.stop)
    return balancer.address
