"""The firewall of the partition tests drops the packets that it is asked to, and no others."""

import os
import socket
import subprocess
from contextlib import ExitStack

import pytest
from tests.real.firewall import Direction, firewall
from tests.real.network import loopback_only

pytestmark = pytest.mark.acceptance

HOST, OTHER_HOST = 4301, 4302
SILENCE_SECONDS = 0.3
WRITE = b"POST /v3/groups HTTP/1.1"


class Connection:
    """Both ends of a TCP connection that `host` opened."""

    def __init__(self, stack, listener, host):
        group = os.getegid()
        os.setegid(host)
        try:
            self.client = stack.enter_context(socket.socket())
        finally:
            os.setegid(group)

        self.client.connect(listener.getsockname())
        self.server = stack.enter_context(listener.accept()[0])

    def send_both_ways(self, request=b"request"):
        self.client.sendall(request)
        self.server.sendall(b"reply")

    def received(self, seconds):
        return {*_receive(self.server, seconds), *_receive(self.client, seconds)}


def _receive(end, seconds):
    end.settimeout(seconds)
    try:
        return [end.recv(100)]
    except TimeoutError:
        return []


@pytest.fixture
def stack():
    with loopback_only(), ExitStack() as stack:
        yield stack


@pytest.fixture
def network(stack):
    return stack.enter_context(firewall([HOST, OTHER_HOST]))


@pytest.fixture
def listener(stack):
    return stack.enter_context(socket.create_server(("127.0.0.1", 0)))


@pytest.mark.parametrize(
    ("direction", "arrives"),
    [(Direction.BOTH, set()), (Direction.REQUESTS, {b"reply"}), (Direction.REPLIES, {b"request"})],
)
def test_cut_drops_one_hosts_packets(stack, network, listener, direction, arrives):
    cut, other = Connection(stack, listener, HOST), Connection(stack, listener, OTHER_HOST)

    network.cut(HOST, [listener.getsockname()[1]], direction)
    cut.send_both_ways()
    other.send_both_ways()

    assert other.received(30) == {b"request", b"reply"}
    assert cut.received(SILENCE_SECONDS) == arrives


def test_dropped_data_arrives_after_healing(stack, network, listener):
    connection = Connection(stack, listener, HOST)
    network.cut(HOST, [listener.getsockname()[1]])
    connection.send_both_ways()

    network.heal()

    assert connection.received(30) == {b"request", b"reply"}


def test_partial_loss_drops_some_packets(stack, network, listener):
    connections = [Connection(stack, listener, HOST) for _ in range(60)]
    network.cut(HOST, [listener.getsockname()[1]], Direction.REQUESTS, loss_percent=50)

    arrived = 0
    for connection in connections:
        connection.client.sendall(b"request")
        arrived += len(_receive(connection.server, 0.005))

    assert 0 < arrived < len(connections)


def test_cut_of_one_connection_spares_the_others(stack, network, listener):
    cut, other = Connection(stack, listener, HOST), Connection(stack, listener, HOST)

    network.cut_connections(HOST, [listener.getsockname()[1]], [cut.client.getsockname()[1]])
    cut.send_both_ways()
    other.send_both_ways()

    assert other.received(30) == {b"request", b"reply"}
    assert cut.received(SILENCE_SECONDS) == set()


@pytest.mark.parametrize(("direction", "arrives"), [(Direction.REQUESTS, b"reply"), (Direction.REPLIES, WRITE)])
def test_cut_starts_at_a_write(stack, network, listener, direction, arrives):
    connection = Connection(stack, listener, HOST)
    network.cut_at_http_write(HOST, [listener.getsockname()[1]], direction)

    for request in (b"GET /v3/groups HTTP/1.1", b"POST /v3/auth/tokens HTTP/1.1"):
        connection.send_both_ways(request)
        assert connection.received(30) == {request, b"reply"}
    assert (network.cut_writes(), network.dropped_packets()) == (0, 0)

    connection.send_both_ways(WRITE)
    assert connection.received(SILENCE_SECONDS) == {arrives}
    assert network.cut_writes() == 1
    assert network.dropped_packets() > 0


def test_unknown_host_is_refused(network):
    with pytest.raises(ValueError, match="not one of this firewall's hosts"):
        network.cut(4303, [1])


def test_namespace_with_another_link_is_refused(stack):
    subprocess.run(["ip", "link", "add", "left", "up", "type", "veth", "peer", "name", "right"], check=True)

    with pytest.raises(RuntimeError, match="loopback_only"), firewall([HOST]):
        pass
