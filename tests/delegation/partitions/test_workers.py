"""A worker's route excuses no more than its failed requests and their retries."""

from types import SimpleNamespace

import pytest
from tests.delegation.partitions.workers import Route

OK = b"HTTP/1.1 200 OK"
TIMEOUT = b""


@pytest.mark.parametrize(
    ("requests", "expected"),
    [
        pytest.param([(0, 4, OK)], [], id="slow request"),
        pytest.param([(0, 5, TIMEOUT), (5.1, 5.2, OK)], [(0, 5)], id="quick retry"),
        pytest.param([(0, 5, TIMEOUT), (5.1, 9, OK), (9.1, 12, OK)], [(0, 5), (5.1, 9)], id="slow retry"),
        pytest.param([(0, 0.1, b"HTTP/1.1 503"), (0.2, 4, OK)], [(0, 0.1)], id="slow request after a quick failure"),
    ],
)
def test_outages(requests, expected):
    times = iter([time for start, end, _ in requests for time in (start, end)])
    recorder = SimpleNamespace(history=SimpleNamespace(outages=[]), now=lambda: next(times))
    route = Route(recorder, [1])

    for connection, (_, _, response) in enumerate(requests):
        route.hold(connection, b"GET /", True)
        route.hold(connection, response, False)

    assert [(outage.start, outage.end) for outage in recorder.history.outages] == expected
