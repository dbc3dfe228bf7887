"""Requests to the services in the cluster."""

import contextlib
import threading
from dataclasses import dataclass, field

import requests
from tests.cluster.cluster import eventually
from tests.real.login import login_body

ADMIN_PASSWORD = "change-me-please"
ADMIN_PROJECT = {"project": {"name": "admin", "domain": {"id": "default"}}}
SYSTEM_SCOPE = {"system": {"all": True}}


def call(method, url, token="", client=requests, **options):
    """Send a request on a new connection, and assert that it succeeds."""
    headers = {"X-Auth-Token": token} if token else {}
    try:
        response = client.request(method, url, headers=headers | options.pop("headers", {}), timeout=60, **options)
    except requests.RequestException as error:
        raise AssertionError(f"{method} {url}: {error}") from None
    assert response.ok, f"{method} {url}: {response.status_code} {response.text[:500]}"
    return response


@dataclass(frozen=True)
class Keystone:
    url: str

    def login(self, name="admin", password=ADMIN_PASSWORD, domain="Default", scope=None):
        """Return the token and its body."""
        response = call("POST", f"{self.url}/v3/auth/tokens", json=login_body(name, password, domain, scope or None))
        return response.headers["X-Subject-Token"], response.json()["token"]

    def validate(self, token):
        return call("GET", f"{self.url}/v3/auth/tokens", token, headers={"X-Subject-Token": token}).json()["token"]


@dataclass
class Volumes:
    url: str
    token: str

    def create(self, backend):
        """Create a volume on a backend, and return its ID once it is available."""
        volume_type = {"name": backend, "extra_specs": {"volume_backend_name": backend}}
        call("POST", f"{self.url}/types", self.token, json={"volume_type": volume_type})
        created = call("POST", f"{self.url}/volumes", self.token, json={"volume": {"size": 1, "volume_type": backend}})
        identifier = created.json()["volume"]["id"]
        eventually(lambda: self.statuses()[identifier] != "creating")
        assert self.statuses()[identifier] == "available"
        return identifier

    def extend(self, identifier):
        """Add a gigabyte, which needs the scheduler, the volume service and the storage."""
        url = f"{self.url}/volumes/{identifier}"
        size = call("GET", url, self.token).json()["volume"]["size"] + 1
        call("POST", f"{url}/action", self.token, json={"os-extend": {"new_size": size}})
        eventually(lambda: self.statuses()[identifier] != "extending")
        assert call("GET", url, self.token).json()["volume"]["size"] == size

    def delete(self, identifier):
        call("DELETE", f"{self.url}/volumes/{identifier}", self.token)
        eventually(lambda: identifier not in self.statuses())

    def statuses(self):
        volumes = call("GET", f"{self.url}/volumes/detail", self.token).json()["volumes"]
        return {volume["id"]: volume["status"] for volume in volumes}


@dataclass
class Tally:
    attempts: int = 0
    failures: list = field(default_factory=list)


@contextlib.contextmanager
def continuously(action, interval=0.05):
    """Repeat `action` in a thread for the duration of the block, and count the assertions that fail."""
    tally, stop = Tally(), threading.Event()

    def repeat():
        while not stop.wait(interval):
            tally.attempts += 1
            try:
                action()
            except AssertionError as error:
                tally.failures.append(str(error))

    thread = threading.Thread(target=repeat)
    thread.start()
    try:
        yield tally
    finally:
        stop.set()
        thread.join()
