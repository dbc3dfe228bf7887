"""Everything that belongs to one history: a namespace, a fake Pocket-ID, two replicas, firewalls and the record."""

import threading
import time
from contextlib import ExitStack, contextmanager
from functools import partial
from urllib.parse import urlsplit

from tests.e2e.partitions.access import access_of, with_edit
from tests.e2e.partitions.history import Edited, FinalState, History, Observed, Term
from tests.e2e.partitions.manifests import Namespace
from tests.e2e.partitions.proxy import proxy
from tests.e2e.partitions.remote_state import KeystoneState, PocketIdState, owned_objects
from tests.e2e.partitions.replicas import Replica
from tests.e2e.partitions.rules import REPAIR_SECONDS
from tests.fakes.pocketid.fake import Fake
from tests.fakes.pocketid.server import running
from tests.real.firewall import firewall
from tests.real.ports import free_port
from tests.real.process import poll

_FIRST_HOST = 50_000
_TAKEOVER_SECONDS = 90


class Site:
    """`number` distinguishes the sites that share `servers`. Closing `stack` stops the site."""

    def __init__(self, stack: ExitStack, servers, number, source, folder):
        name = f"history-{number}"
        hosts = {"first": _FIRST_HOST + 2 * number, "second": _FIRST_HOST + 2 * number + 1}
        fake = Fake("2.19.3")
        fake_port = urlsplit(stack.enter_context(running(fake))).port

        self.history = History()
        self.api_ports = [servers.api_port]
        self.api_firewall = stack.enter_context(firewall(hosts.values()))
        self.service_firewall = stack.enter_context(firewall(hosts.values()))
        self._started = time.monotonic()
        self._declared = {}
        self._keystone, self._pocket_id = KeystoneState(servers, name), PocketIdState(fake)
        self._access = {self._keystone: frozenset(), self._pocket_id: frozenset()}
        self._writing = threading.Lock()

        keystone = stack.enter_context(proxy(servers.keystone_port, partial(self._observing, self._keystone)))
        pocket_id = stack.enter_context(proxy(fake_port, partial(self._observing, self._pocket_id)))
        fake.app_url = pocket_id.url
        self.proxies = (keystone, pocket_id)
        self.service_ports = [keystone.server_port, pocket_id.server_port]

        provider_url = f"https://127.0.0.1:{free_port()}"  # nobody logs in, so no provider runs
        keystone.login_redirect = f"{provider_url}/auth?client_id=keystone"
        self._namespace = Namespace(servers, name, provider_url)
        self._namespace.create(f"{keystone.url}/v3", pocket_id.url)

        self.replicas = [Replica(role, host, servers, name, source, folder) for role, host in hosts.items()]
        self.leader, self.standby = self.replicas
        for replica in self.replicas:
            stack.callback(replica.kill)

    def now(self):
        return time.monotonic() - self._started

    def start(self):
        self.leader.start()
        self._await_term(self.leader)
        self.standby.start()

    def edit(self, edits, *, is_disturbed=False):
        for edit in edits:
            self.history.edits.append(Edited(self.now(), edit, is_disturbed))
            self._declared = with_edit(self._declared, edit)
            self._namespace.apply(edit)

    def await_effect(self, edits, limit=REPAIR_SECONDS):
        """Wait until the servers give exactly the declared access for the edited resources."""
        resources = {edit.resource for edit in edits}

        def is_in_effect():
            differences = self.history.latest_access() ^ access_of(self._declared)
            return not any(access.resource in resources for access in differences)

        poll(is_in_effect, what=f"the servers follow {', '.join(map(str, edits))}", limit=limit, interval=0.2)

    def await_ready(self):
        """Wait until no reconcile has anything left to write. A deletion may still wait for late requests."""

        def is_ready():
            return all("AwaitingLateRequests" in problem for problem in self._namespace.unready())

        poll(is_ready, what="every resource is Ready", limit=REPAIR_SECONDS, interval=1)

    def held_writes(self):
        return sum(proxy.held_writes for proxy in self.proxies)

    def has_no_pending_write(self):
        return not any(proxy.has_pending_write() for proxy in self.proxies)

    def await_takeover(self):
        self._await_term(self.standby)

    def find_leader(self):
        """Wait until exactly one replica leads, after a fault that may or may not have caused a takeover."""

        def leaders():
            return [replica for replica in self.replicas if replica.leads()]

        poll(lambda: len(leaders()) == 1, what="one replica leads", limit=_TAKEOVER_SECONDS, interval=0.5)
        if self.standby.leads():
            self.await_takeover()

    def record_end(self):
        with self._writing:
            for server in self._access:
                self._observe(server, "a write that bypassed the proxy")
            objects = (*self._keystone.objects(), *self._pocket_id.objects())

        crashes = tuple(crash for replica in self.replicas for crash in replica.crashes())
        self.history.final = FinalState(objects, owned_objects(self._declared), self._namespace.unready(), crashes)
        self.history.end = self.now()

    def _await_term(self, replica):
        poll(replica.leads, what=f"{replica.name} leads", limit=_TAKEOVER_SECONDS, interval=0.5)
        self.history.terms.append(Term(self.now(), replica.name))
        if replica is self.standby:
            self.leader, self.standby = self.standby, self.leader

    @contextmanager
    def _observing(self, server, write):
        """Let one write through at a time and observe its effect, so that even the briefest access is recorded."""
        with self._writing:
            yield
            self._observe(server, write)

    def _observe(self, server, cause):
        self._access[server] = server.access()
        self.history.observations.append(Observed(self.now(), frozenset().union(*self._access.values()), cause))
