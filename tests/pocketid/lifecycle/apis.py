"""Constants and helpers for the PocketIDAPI tests."""

from tests.fakes.pocketid.model import Api

from .harness import Harness

KIND = "API"
NAME = "billing"
AUDIENCE = "https://billing.example.org"
READ = {"key": "read", "name": "Read", "description": "See bills"}


def only_api(env: Harness) -> Api:
    (api,) = env.fake.store.apis.values()
    return api
