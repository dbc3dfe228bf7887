"""Pending ownership claims in the cache of a Pocket-ID server."""

from moorage.core.meta import Key
from moorage.pocketid.lifecycle.client_factory import ServerCache

FIRST = Key("apps", "first")
SECOND = Key("apps", "second")


class Unlistable(dict):
    def items(self):
        raise AssertionError("visited every claim")

    keys = values = __iter__ = items


def test_release_drops_only_its_own_claims_without_visiting_others():
    cache = ServerCache(pending_owners=Unlistable())
    cache.reserve("name:wiki", "uid-1", FIRST)
    cache.reserve("wiki", "uid-1", FIRST)
    cache.reserve("chat", "uid-2", SECOND)

    cache.release("uid-1")

    assert cache.pending_owners == {"chat": ("uid-2", SECOND)}


def test_release_keeps_a_claim_that_another_resource_took_over():
    cache = ServerCache()
    cache.reserve("wiki", "uid-1", FIRST)
    cache.reserve("wiki", "uid-2", SECOND)

    cache.release("uid-1")

    assert cache.pending_owners == {"wiki": ("uid-2", SECOND)}
