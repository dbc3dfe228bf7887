"""Requests to the services in the cluster."""

import contextlib
import threading
from dataclasses import dataclass, field

import requests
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
