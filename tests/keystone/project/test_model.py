"""Random edits, deletions and crashes of several projects, compared with what their files declare."""

import random
from contextlib import suppress
from dataclasses import dataclass, field

import pytest
from tests.crashpoints import Fence, Killed
from tests.keystone.project.harness import PROJECTS, entry, in_hours, local_group, user, user_roles

TEAMS = ("optics", "quantum")
ENTRIES = {"staff": entry, "ops": entry, "lab": local_group, "robot": user}
ROLES = [(holder, role) for holder in ENTRIES for role in ("member", "reader")]
DEFAULT_VOLUMES = 10
STEPS = 12


@dataclass
class Team:
    """What one file declares. `id` is that of its project, which must never change."""

    file: str
    name: str
    roles: list = field(default_factory=list)
    expired: frozenset = frozenset()
    """The holders whose entries have a time that has passed."""
    volumes: int | None = None
    limit: int = DEFAULT_VOLUMES
    """The limit that Cinder must have."""
    has_type: bool = False
    is_declared: bool = False
    id: str | None = None

    def edit(self, rng):
        """A restored file is the one that was removed."""
        if self.id and not self.is_declared:
            return

        self.name = rng.choice([self.file, f"{self.file}-lab"])
        self.roles = rng.sample(ROLES, rng.randrange(len(ROLES)))
        self.expired = frozenset(rng.sample(sorted(ENTRIES), rng.randrange(2)))
        self.volumes = rng.choice([None, 3, 30])
        self.limit = self.volumes or min(self.limit, DEFAULT_VOLUMES)
        self.has_type = rng.choice([True, False])

    def spec(self):
        entries = {}
        for holder in sorted({holder for holder, _ in self.roles}):
            line = {"expiresAt": in_hours(-1) if holder in self.expired else "never"}
            entries[holder] = ENTRIES[holder](holder, *(role for other, role in self.roles if other == holder)) | line

        return {
            "name": self.name,
            "groups": [item for holder, item in entries.items() if holder != "robot"],
            "users": [item for holder, item in entries.items() if holder == "robot"],
            "quotas": self.volumes and {"volume": {"volumes": self.volumes}},
            "volumeTypes": ["nvme"] if self.has_type else None,
        }

    def granted(self):
        return {(holder, role) for holder, role in self.roles if self.is_declared and holder not in self.expired}


def roles_of(teams, team):
    granted = teams.granted() | user_roles(teams.env.cloud)
    return {(holder, role) for holder, role, project in granted if project.startswith(team.file)}


def check(teams, team):
    assert roles_of(teams, team) == team.granted()
    if team.id is None:
        return

    project = teams.keystone.projects[team.id]
    assert (project["name"], project["enabled"]) == (team.name, team.is_declared)
    assert teams.limit("block-storage", "volumes", team.name) == team.limit
    assert (("nvme", team.id) in teams.openstack.access) == team.has_type


@pytest.mark.parametrize(
    "seed", [pytest.param(seed, marks=pytest.mark.slow if seed < 3 else pytest.mark.soak) for seed in range(40)]
)
@pytest.mark.sample(1)
async def test_cloud_follows_the_files(teams, seed):
    rng = random.Random(seed)
    teams.keystone.user("robot")
    teams.keystone.group("lab")
    model = [Team(file, file) for file in TEAMS]

    for _ in range(STEPS):
        before = {team.file: team.granted() for team in model}
        removed = [team for team in model if team.id and not team.is_declared]
        for team in rng.sample(model, rng.randint(1, len(model))):
            if team.is_declared and rng.random() < 0.3:
                team.is_declared = False
                await teams.env.delete(team.file, PROJECTS)
            else:
                team.edit(rng)
                team.is_declared = True
                await teams.declare(team.file, **team.spec())

        with suppress(Killed):
            await teams.env.settle(fence=Fence(rng.randrange(20)))
        for team in model:
            old, new = before[team.file], team.granted()
            assert old & new <= roles_of(teams, team) <= old | new, "a crash neither cuts nor widens access"

        await teams.env.settle()
        for team in removed:
            if of_user := {item for item in team.granted() if item[0] == "robot"}:
                assert roles_of(teams, team) == team.granted() - of_user, "a restored file needs a user confirmed"
                await teams.force(team.file)

        for team in model:
            if team.is_declared:
                team.id = team.id or teams.project(team.name)["id"]
                has_lost_line = team.volumes is None and team.limit < DEFAULT_VOLUMES
                assert await teams.reason(team.file) == ("QuotaLineRemoved" if has_lost_line else "AllReady")
            check(teams, team)
        assert len(teams.keystone.projects) == sum(team.id is not None for team in model)
