"""Sends requests to a site's nodes, and records each in the history."""

import asyncio
import base64
import json
import time
from types import SimpleNamespace

import aiohttp
from tests.delegation.harness import Response, Service
from tests.delegation.partitions.history import NO_RESPONSE, History, Kind, Request


def key_id(token):
    header = token.split(".")[0]
    return json.loads(base64.urlsafe_b64decode(header + "=="))["kid"]


class Recorder:
    def __init__(self, site, session):
        self.history = History()
        self.services = [
            Service(SimpleNamespace(config=node.config), site.cloud, node.directory, session) for node in site.nodes
        ]
        self.client_ids = {}
        for service in self.services:
            service.client_ids = self.client_ids

        self._started = time.monotonic()

    def now(self):
        return time.monotonic() - self._started

    async def change_keystone(self, kind, change, target):
        """Call `change`, which raises unless Keystone has acknowledged it."""
        start = self.now()
        await asyncio.to_thread(change)
        self.history.requests.append(Request(kind, None, start, self.now(), 200, (target,)))

    async def send(self, kind, node, request, targets=(), nonce=""):
        """Await `request(service)` for one node, and return the response."""
        start = self.now()
        try:
            response = await request(self.services[node])
        except (aiohttp.ClientError, TimeoutError, json.JSONDecodeError) as error:
            response = Response(NO_RESPONSE, repr(error), {})
        record = Request(kind, node, start, self.now(), response.status, targets, nonce)

        if not record.has_succeeded:
            record.detail = str(response.body)
        elif kind is Kind.CREATE:
            record.targets = (response["service_grant"]["id"],)
        elif kind in (Kind.REDEEM, Kind.ASSERT):
            record.targets += (key_id(response.token),)
            record.token_id = response.claims["jti"]

        self.history.requests.append(record)
        return response
