"""The choice between a grant and a trust, and the order in which one replaces the other."""

from contextlib import suppress
from dataclasses import dataclass, field, replace
from datetime import UTC, datetime

import pytest

from moorage_auth.exceptions import Unavailable
from moorage_auth.heat.choice import Credential, Lifetime, Refused, Request, describe, renew

ALL = frozenset({"member", "creator"})
FEWER = frozenset({"member"})
PAUSED = frozenset()
DEAD = None
TRUST = Credential("old", "alice", "project")
GRANT = Credential("sg.old.default", "alice", "project")
OWNER = Request("alice", "project", ALL)
OTHER = replace(OWNER, user_id="bob")
DROP = replace(OWNER, drop_roles=True)
BACK = replace(OWNER, use_grants=False)
QUOTA = replace(OWNER, obstacles=("OS::Nova::Quota",))
PIPELINE = replace(OWNER, personal=False, application_credential_id="second")
UNLIMITED = Lifetime()
FIRST = Lifetime("first")
SECOND = Lifetime("second")
EXPIRY = datetime(2040, 1, 1, tzinfo=UTC)


class Crash(BaseException):
    pass


@dataclass
class World:
    """`old`, `grant` and `trust` are the roles of the stored credential and of new ones, or the error to raise."""

    stored: Credential | None
    old: object = ALL
    grant: object = ALL
    trust: object = ALL
    old_lifetime: Lifetime = UNLIMITED
    new_lifetime: Lifetime = UNLIMITED
    steps_left: int = -1
    failure: type = Crash
    existing: dict = field(default_factory=dict)
    redeemed: set = field(default_factory=set)

    def __post_init__(self):
        if self.stored:
            self.existing[self.stored] = self.old

    def step(self, outcome=None):
        self.steps_left -= 1
        if self.steps_left == 0:
            raise self.failure
        if isinstance(outcome, type):
            raise outcome("refused")
        return outcome

    def create(self, trust_id, outcome):
        credential = Credential(trust_id, "caller", "project")
        self.existing[credential] = self.step(outcome)
        return credential

    def create_grant(self):
        return replace(self.create("sg.new.default", self.grant), lifetime=self.new_lifetime)

    def create_trust(self):
        return self.create("new", self.trust)

    def redeem(self, credential):
        roles = self.step(self.existing[credential])
        self.redeemed.add(credential)
        return roles

    def lifetime(self, _grant):
        return self.step(self.old_lifetime)

    def discard(self, credential):
        self.step()
        del self.existing[credential]

    def store(self, credential):
        assert credential in self.redeemed
        self.step()
        self.stored = credential
        self.step()
        return True


def rotation(**changes):
    """The first application credential created the stored grant, and the second cannot create a trust."""
    return World(GRANT, **{"trust": Refused, "old_lifetime": FIRST, "new_lifetime": SECOND} | changes)


CASES = {
    "new stack": (World(None), OWNER, "grant", ""),
    "new stack, low ceiling": (World(None, grant=FEWER), OWNER, "trust", "creator"),
    "new stack, drop_roles": (World(None, grant=FEWER), DROP, "grant", "creator"),
    "new stack, obstacle": (World(None), QUOTA, "trust", "Quota"),
    "new stack, outage": (World(None, grant=Unavailable), OWNER, "trust", "unavailable"),
    "new stack, grant refused": (World(None, grant=Refused), OWNER, "trust", "refused"),
    "new stack, grants off": (World(None), BACK, "trust", ""),
    "no trusts, low ceiling": (World(None, grant=FEWER, trust=Refused), OWNER, "grant", "creator"),
    "no trusts, obstacle": (World(None, trust=Refused), QUOTA, "grant", "Quota"),
    "no trusts, dead trust": (World(TRUST, DEAD, FEWER, Refused), OWNER, "grant", "creator"),
    "no trusts, other user with more roles": (World(TRUST, FEWER, FEWER, Refused), OTHER, "grant", "creator"),
    "move": (World(TRUST), OWNER, "grant", ""),
    "move, low ceiling": (World(TRUST, grant=FEWER), OWNER, "kept", "creator"),
    "move, role that the trust lacks too": (World(TRUST, FEWER, FEWER), OWNER, "grant", ""),
    "move, wrong trustee password": (World(TRUST, PAUSED, FEWER, Refused), OWNER, "kept", "creator"),
    "move, drop_roles": (World(TRUST, grant=FEWER), DROP, "grant", "creator"),
    "move, grant not redeemed": (World(TRUST, grant=PAUSED), DROP, "kept", "redeemed"),
    "move, outage": (World(TRUST, grant=Unavailable), OWNER, "kept", "unavailable"),
    "move, obstacle": (World(TRUST), QUOTA, "kept", "Quota"),
    "move, busy": (World(TRUST), replace(OWNER, busy=True), "kept", "progress"),
    "move, application credential": (World(TRUST), replace(OWNER, personal=False), "kept", "credential"),
    "move, grants off": (World(TRUST), BACK, "kept", ""),
    "other user": (World(GRANT), OTHER, "grant", ""),
    "other user, low ceiling": (World(TRUST, grant=FEWER), OTHER, "trust", "creator"),
    "other user, outage": (World(TRUST, grant=Unavailable), OTHER, "trust", "unavailable"),
    "grant": (World(GRANT), OWNER, "kept", ""),
    "grant, raised ceiling": (World(GRANT, FEWER), OWNER, "grant", ""),
    "grant, same ceiling": (World(GRANT, FEWER, FEWER), OWNER, "kept", "creator"),
    "grant, different roles": (World(GRANT, FEWER, ALL - FEWER), OWNER, "kept", "member"),
    "grant, paused": (World(GRANT, PAUSED, Refused), OWNER, "kept", "refused"),
    "grant, dead": (World(GRANT, DEAD), OWNER, "grant", ""),
    "grant, new obstacle": (World(GRANT), QUOTA, "trust", "Quota"),
    "new stack, grant expires": (World(None, new_lifetime=Lifetime(None, EXPIRY)), OWNER, "grant", "2040-01-01"),
    "pipeline": (World(None), PIPELINE, "trust", "application credential"),
    "pipeline, other user": (World(GRANT), replace(PIPELINE, user_id="bob"), "trust", "application credential"),
    "pipeline, dead grant": (World(GRANT, DEAD), PIPELINE, "trust", "application credential"),
    "pipeline, no trusts": (World(None, trust=Refused, new_lifetime=SECOND), PIPELINE, "grant", "second"),
    "pipeline, owner's own grant": (World(GRANT), PIPELINE, "kept", ""),
    "rotation": (rotation(), PIPELINE, "grant", "second"),
    "rotation, trusts allowed": (rotation(trust=ALL), PIPELINE, "trust", "application credential"),
    "rotation, own login": (rotation(new_lifetime=UNLIMITED), OWNER, "grant", ""),
    "rotation, same credential": (rotation(old_lifetime=SECOND), PIPELINE, "kept", "second"),
    "rotation, fewer roles": (rotation(grant=FEWER, trust=FEWER), PIPELINE, "kept", "creator"),
    "rotation, earlier expiry": (rotation(new_lifetime=Lifetime("second", EXPIRY)), PIPELINE, "kept", "sooner"),
    "rotation, busy": (rotation(), replace(PIPELINE, busy=True), "kept", "progress"),
    "rotation, outage": (rotation(grant=Unavailable), PIPELINE, "kept", "unavailable"),
    "back": (World(GRANT), BACK, "trust", "turned off"),
    "back, outage": (World(GRANT, Unavailable), BACK, "trust", "turned off"),
    "back, no trusts": (World(GRANT, trust=Refused), BACK, "kept", "refused"),
    "back, trust not redeemed": (World(GRANT, trust=DEAD), BACK, "kept", "redeemed"),
    "back, narrow token": (World(GRANT, trust=FEWER), replace(BACK, personal=False), "kept", "creator"),
}
FAILURES = {
    "grant in an outage": (World(GRANT, Unavailable), OWNER, Unavailable),
    "no trusts, outage": (World(None, grant=Unavailable, trust=Refused), OWNER, Unavailable),
    "no trusts, grants off": (World(None, trust=Refused), BACK, Refused),
    "Keystone fails": (World(None, grant=FEWER, trust=Unavailable), OWNER, Unavailable),
    "other user would drop a trust's role": (World(TRUST, grant=FEWER, trust=Refused), OTHER, Refused),
    "other user would break a resource": (World(TRUST, trust=Refused), replace(QUOTA, user_id="bob"), Refused),
}


@pytest.mark.parametrize(("world", "update", "result", "named"), CASES.values(), ids=CASES)
def test_choice(world, update, result, named):
    before = world.stored

    notice = renew(world, update, before, world.store)

    kind = "grant" if world.stored.is_grant else "trust"
    assert ("kept" if world.stored == before else kind) == result
    assert list(world.existing) == [world.stored]
    assert named in notice if named else not notice


@pytest.mark.parametrize(("world", "update", "error"), FAILURES.values(), ids=FAILURES)
def test_a_failed_request_changes_nothing(world, update, error):
    before = (world.stored, dict(world.existing))

    with pytest.raises(error):
        renew(world, update, world.stored, world.store)

    assert (world.stored, world.existing) == before


@pytest.mark.parametrize("failure", [Crash, Unavailable])
@pytest.mark.parametrize("step", range(1, 7))
@pytest.mark.parametrize(
    ("stored", "update"),
    [(TRUST, OWNER), (TRUST, OTHER), (GRANT, BACK), (GRANT, OTHER), (GRANT, PIPELINE), (GRANT, OWNER)],
)
def test_the_stored_credential_works_after_a_failure_at_any_step(stored, update, step, failure):
    world = World(stored, old_lifetime=FIRST, steps_left=step, failure=failure)

    with suppress(failure):
        renew(world, update, stored, world.store)

    assert world.steps_left <= 0
    assert world.existing[world.stored] == ALL


def test_the_loser_of_a_race_deletes_only_its_own_credential():
    world = World(TRUST)

    with pytest.raises(Unavailable):
        renew(world, OWNER, TRUST, lambda _: False)

    assert list(world.existing) == [TRUST]


def test_a_long_name_leaves_room_for_the_id():
    assert describe("web", None) == "Heat stack web"
    assert describe("w" * 255, "id") == f"Heat stack {'w' * 239} (id)"


@pytest.mark.parametrize("stored", [None, TRUST])
def test_the_owner_gets_the_notice_of_a_new_grant(stored):
    world = World(stored)
    grant = replace(world.create_grant(), notice="the membership lapses")
    world.create_grant = lambda: grant

    assert "the membership lapses" in renew(world, OWNER, stored, world.store)
