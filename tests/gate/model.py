"""A model of the gate's rules, which drives the real controllers of a site. Every step restarts the operator."""

import asyncio
import itertools
from contextlib import AsyncExitStack
from pathlib import Path
from tempfile import TemporaryDirectory

from hypothesis.stateful import RuleBasedStateMachine, precondition, rule
from tests.gate.sites import ADDRESSES, TYPO

from moorage.app.resources.status import state_of
from moorage.core.edits import FORCE_ROLLOUT, held_change_of


class Gate(RuleBasedStateMachine):
    def __init__(self, site_class):
        super().__init__()
        self.runner = asyncio.Runner()
        self.run = self.runner.run
        self.stack = AsyncExitStack()
        folder = Path(self.stack.enter_context(TemporaryDirectory()))
        self.site = self.run(self.stack.enter_async_context(site_class.open(folder)))

        self.passwords = (f"password-{number}" for number in itertools.count())
        self.served = self.declared = self.run(self.site.served())
        self.is_rejected = False
        """None if the rules allow either outcome."""
        self.declared_since_ready = set()
        self.awaits_consent = False
        self.has_consented = False
        self.omits_condition = False
        """Whether the declared rule lacks a condition whose removal nobody has forced."""
        self.is_unusable = False
        self.removed_roles = set()
        self.served_search = (self.served.search, self.has_consented)
        """The running search, and whether it has the other IDs."""
        self.replaced_search = None
        """The one before it. A return to it is a revert, which may omit a line."""

    def teardown(self):
        self.run(self.stack.aclose())
        self.runner.close()

    @rule()
    def good_edit(self):
        address = next(address for address in ADDRESSES if address != self.served.address)
        self._declare(address=address, password=self.site.password)

    @precondition(lambda self: self.declared.address != TYPO)
    @rule()
    def mistype_address(self):
        self._declare(address=TYPO)

    @precondition(lambda self: self.site.password)
    @rule()
    def mistype_password(self):
        self._declare(password=next(self.passwords))

    @precondition(lambda self: self.site.has_people)
    @rule()
    def toggle_lost_line(self):
        self._declare(scope=None if self.declared.scope == "sub" else "sub")

    @precondition(lambda self: self.site.has_people)
    @rule()
    def state_default(self):
        self._declare(scope="one")

    @precondition(lambda self: self.site.has_people)
    @rule()
    def toggle_hidden_group(self):
        self._declare(hides_group=not self.declared.hides_group)

    @precondition(lambda self: self.site.has_people)
    @rule()
    def exclude_leaver(self):
        self._declare(leavers=self.declared.leavers + 1)

    @precondition(lambda self: self.site.has_rules and (self.site.has_condition or self.omits_condition))
    @rule()
    def toggle_lost_condition(self):
        self.omits_condition = not self.omits_condition
        self.site.has_condition = not self.omits_condition
        self.run(self.site.declare_rules())
        self._settle()

    @precondition(lambda self: self.site.has_rules and len(self.site.teams) > 1)
    @rule()
    def remove_team(self):
        self.site.teams = self.site.teams[:-1]
        self.run(self.site.declare_rules())
        self._settle()

    @precondition(lambda self: self.declared != self.served)
    @rule()
    def revert(self):
        self._declare(**self.served._asdict())

    @precondition(lambda self: self.site.has_ids and not self.has_consented)
    @rule()
    def toggle_change_of_ids(self):
        self.awaits_consent = not self.awaits_consent
        self.run(self.site.change_ids(self.awaits_consent))
        self._settle()

    @rule()
    def toggle_unusable_edit(self):
        self.is_unusable = not self.is_unusable
        self.run(self.site.make_unusable(self.is_unusable))
        self._settle()

    @precondition(lambda self: len(self.removed_roles) < len(self.site.roles))
    @rule()
    def remove_access(self):
        self.removed_roles.add(self.site.roles[len(self.removed_roles)])
        self.run(self.site.declare_roles([role for role in self.site.roles if role not in self.removed_roles]))
        self._settle()

    @rule()
    def toggle_outage(self):
        self.site.is_down = not self.site.is_down
        self._settle()

    def _can_rotate(self):
        return self.site.password and self.declared == self.served and self.site.works(self.served)

    @precondition(_can_rotate)
    @rule()
    def rotate_server_first(self):
        self._lock_out(next(self.passwords))

    @precondition(_can_rotate)
    @rule()
    def rotate_secret_first(self):
        self._declare(password=next(self.passwords))
        self._lock_out(self.declared.password)

    def _lock_out(self, password):
        """The pods lock the account with the old password, so the server refuses the new one too."""
        self.site.password = password
        self.site.is_locked = True
        self.is_rejected = False
        self._declare(password=password)

        self.site.is_locked = False
        self._settle()

    @property
    def _needs_force(self):
        return self.awaits_consent or self.omits_condition

    @precondition(lambda self: not self.is_unusable and (self._needs_force or self.declared != self.served))
    @rule()
    def force(self):
        """Settings with other IDs are tested only after the consent, so their rejection may need a second force."""
        for _ in range(1 + self._needs_force):
            if held := held_change_of(self.run(self.site.stored())):
                self.run(self.site.annotate(FORCE_ROLLOUT, held.revision))
                self.run(self.site.settle())

        self.served = self.run(self.site.served())
        assert self.served == self.declared, "a forced edit is still held"

        self.has_consented |= self.awaits_consent
        self.awaits_consent = self.omits_condition = self.is_rejected = False
        self.run(self.site.annotate(FORCE_ROLLOUT, None))
        self._settle()

    def _declare(self, **changes):
        declared = self.declared._replace(**changes)
        if declared != self.declared:
            # A rejection is stored until the resource is Ready, so a typo that returns before then may be held again.
            self.is_rejected = None if declared in self.declared_since_ready else False

        self.declared = declared
        self.run(self.site.declare(declared))
        self._settle()

    def _record_search(self):
        search = (self.served.search, self.has_consented)
        if search != self.served_search:
            self.replaced_search = self.served_search
            self.served_search = search

    def _settle(self):
        site = self.site
        before = self.served
        self._record_search()
        declared_search = (self.declared.search, self.awaits_consent or self.has_consented)
        is_revert = declared_search == self.replaced_search

        self.run(site.settle())
        self.served = self.run(site.served())
        self._record_search()

        self.declared_since_ready.add(self.declared)
        if state_of(self.run(site.stored())).ready:
            self.declared_since_ready.clear()

        if site.works(before):
            assert site.works(self.served), "failing settings replaced working ones"
            serves_mistake = self.served.is_mistake_after(before, is_revert=is_revert)
            assert not serves_mistake, "a mistake has cost somebody their access"
            assert not self.removed_roles & self.run(site.granted()), "a removal of access waits"
            if site.shows_password or self.declared.password == before.password:
                assert self.served.leavers == self.declared.leavers, "a narrower filter waits"

        assert self.served.leavers >= before.leavers, "a leaver has regained their access"
        is_held_whole = self.served.address != self.declared.address
        if is_held_whole:
            assert self.served.hides_group == before.hides_group, "a part of a held edit has skipped its test"
        if site.has_ids:
            assert self.run(site.serves_other_ids()) == self.has_consented, "the IDs do not follow the consent"
        if site.has_rules:
            admitted = site.admitted_values()
            assert ("strong" in admitted) == (site.has_condition or self.omits_condition), "a lost condition rolled out"
            assert admitted - {"strong"} == set(site.teams), "a narrower rule waits"

        is_good = site.works(self.declared) and not self.declared.is_mistake_after(before, is_revert=is_revert)
        if is_good:
            self.is_rejected = False
        if self.is_rejected:
            assert self.served != self.declared, "a rejection was forgotten"

        omits_filter = before.hides_group and not self.declared.hides_group
        widens_untested = omits_filter and not site.works(self.declared)
        if widens_untested:
            assert self.served.hides_group, "an omitted filter has rolled out without passing its test"

        if self._needs_force or self.is_unusable or widens_untested:
            if self.is_rejected is False:
                self.is_rejected = None  # behind another hold, the settings may or may not have been tested
        elif is_good:
            assert self.served == self.declared, "a good edit is held"
        elif site.works(before):
            assert held_change_of(self.run(site.stored())), "the status does not show the hold"
            self.is_rejected = True
        elif self.is_rejected is False:
            assert self.served == self.declared, "a possible repair is held"
