"""Combine each way to remove access with each cause of a hold, in one edit. Real logins are the judge."""

from dataclasses import dataclass, field

import pytest
from tests.e2e.sign_on.cloud import PROJECT

from .sites import output_of, people_in
from .sources import declared_group


@dataclass(frozen=True)
class Removal:
    """A way to remove access. `edits` maps parts of the working manifest to their replacements."""

    name: str
    edits: dict[str, str]
    leavers: tuple[str, ...] = ()
    """They lose their login."""
    demoted: tuple[str, ...] = ()
    """They keep their login, and lose their roles."""
    newcomers: tuple[str, ...] = ()
    """The same edit admits them, so they must wait for the end of the hold."""
    undo_is_held: bool = False
    """The removal adds a line, so going back to the working manifest looks like a lost line."""

    def remainder(self, access):
        """Return the part of `Site.access()` that this removal leaves."""
        return {
            (person, item)
            for person, item in access
            if person not in self.leavers and (person not in self.demoted or item.startswith("account "))
        }


@dataclass(frozen=True)
class Cause:
    """A mistake that is held back. `secrets` maps names to changed data, or to None if the Secret is deleted."""

    name: str
    edits: dict[str, str] = field(default_factory=dict)
    secrets: dict[str, dict[str, str] | None] = field(default_factory=dict)
    holds_rules: bool = True
    """Whether newcomers must wait. If not, the edit's mapping rules are applied in full."""


ROLE = Removal("role", {declared_group("auditors", "reader"): ""}, demoted=("auditor",))
WITHOUT_CONTRACTORS = Removal(
    "filter", {"(|(employeeType=staff)(employeeType=contractor))": "(employeeType=staff)"}, ("contractor",)
)
LOST_LINE = Cause("lost-line", {"      nameAttribute: uid\n": ""})


def mistyped_project(group, role):
    """Return the cause that moves a group's role to a project that does not exist."""
    entry = declared_group(group, role)
    return Cause("mistyped-project", {entry: entry.replace(PROJECT, f"{PROJECT}s")}, holds_rules=False)


def together(*removals):
    """Join removals into one edit, which saves rollouts. Each has its own people, so each is still judged."""
    return Removal(
        "+".join(removal.name for removal in removals),
        {old: new for removal in removals for old, new in removal.edits.items()},
        leavers=sum((removal.leavers for removal in removals), ()),
        demoted=sum((removal.demoted for removal in removals), ()),
        newcomers=sum((removal.newcomers for removal in removals), ()),
        undo_is_held=any(removal.undo_is_held for removal in removals),
    )


def edited(manifest, *edits):
    for replacements in edits:
        for old, new in replacements.items():
            assert manifest.count(old) == 1, f"the manifest must have {old!r} exactly once"
            manifest = manifest.replace(old, new)

    return manifest


def check_pair(site, removal, cause, *, must_wait=False):
    """Apply a removal together with a mistake, and then correct the mistake."""
    remainder = removal.remainder(site.working)
    assert people_in(site.working - remainder) == {*removal.leavers, *removal.demoted}, "they have nothing to lose"
    assert any(not item.startswith("account ") for _, item in remainder), "no colleague is left with a role"

    site.write("new", edited(site.source.manifest, removal.edits, cause.edits), cause.secrets)
    site.write("corrected", edited(site.source.manifest, removal.edits))
    try:
        held = site.run_apply("new")
        output = output_of(held)
        access = site.access()
        if not cause.holds_rules:
            access = {(person, item) for person, item in access if person not in removal.newcomers}
        assert access == (site.working if must_wait else remainder), output
        assert held.returncode == 1, output
        if must_wait:
            assert "access remains" in output.splitlines()[-1], output

        corrected = site.apply("corrected")
        assert corrected.returncode == 0, output_of(corrected)
        access = site.access()
        assert access >= remainder, output_of(corrected)
        assert people_in(access - remainder) == set(removal.newcomers), output_of(corrected)
    finally:
        site.restore(force=removal.undo_is_held)

    assert site.access() == site.working, "the working manifest does not restore the access"


class Removals:
    """A subclass sets `site_class`, `source_class`, `removals` and `causes`."""

    must_wait = ()
    """The names of each removal and cause for which the old access remains. The manual lists these pairs."""

    def pytest_generate_tests(self, metafunc):
        if "removal" in metafunc.fixturenames:
            metafunc.parametrize("cause", self.causes, ids=lambda cause: cause.name)
            metafunc.parametrize("removal", self.removals, ids=lambda removal: removal.name)

    @pytest.mark.acceptance
    def test_removal_does_not_wait_for_a_hold(self, site, removal, cause):
        check_pair(site, removal, cause, must_wait=(removal.name, cause.name) in self.must_wait)
