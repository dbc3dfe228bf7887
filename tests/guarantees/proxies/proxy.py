"""A proxy that answers one kind of request itself, from a chosen point of a run onwards."""

import re
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import NamedTuple
from unittest.mock import patch

from moorage.http.client import Server
from moorage.http.endpoint import Response

PAGES = {
    404: Response(404, {"content-type": "text/plain"}, b"404 page not found\n"),
    503: Response(503, {"content-type": "text/html"}, b"<html><body><h1>503 Service Unavailable</h1></body></html>"),
}
_ID = re.compile(r"[0-9a-f][0-9a-f-]{31,}|(?<=/one-time-access-token/)\w+")
_QUERY_VALUE = re.compile(r"=[^&]*")


class Point(NamedTuple):
    """A kind of request, such as `GET /users?name`, once the server has received some number of writes."""

    request: str
    after_writes: int

    @property
    def is_write(self):
        return not self.request.startswith("GET ") and not self.request.endswith("/auth/tokens")


@dataclass
class Proxy:
    """Without a `fault`, it only records the points."""

    fault: Point | None = None
    points: list[Point] = field(default_factory=list)
    has_answered: bool = False
    _writes: int = 0

    def answers(self, method, target):
        """Record a request, and return whether the proxy answers it instead of the server."""
        point = Point(f"{method} {_QUERY_VALUE.sub('', _ID.sub('*', target))}", self._writes)
        if point not in self.points:
            self.points.append(point)

        if self.fault and point.request == self.fault.request and point.after_writes >= self.fault.after_writes:
            self.has_answered = True
            return True

        self._writes += point.is_write
        return False

    @contextmanager
    def before_controllers(self, status):
        """Take every request of the controllers, except those to the API server."""
        send = Server.send

        async def send_or_answer(server, call, timeout):
            is_answered = self.answers(call.method, server._prefix + call.target)
            return PAGES[status] if is_answered else await send(server, call, timeout)

        with patch.object(Server, "send", send_or_answer):
            yield
