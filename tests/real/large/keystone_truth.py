"""The contents of the large cloud's Keystone and directory. The servers are seeded from it, and results compared with it.

At scale 1:

    domain     users                                  groups                                projects
    corp       10,000 in the directory: u0, u1, ...   300 teams, and `everyone`             none
    uni        3,000 federated: f0, f1, ...           300 departments                       300 units
    Default    admin                                  none                                  700

There are 50,000 role assignments besides those of Keystone's bootstrap.
"""

from dataclasses import dataclass
from functools import cached_property
from hashlib import sha256
from itertools import count, islice
from typing import Any, NamedTuple

DIRECTORY_DOMAIN = "corp"
PROVIDER = "uni"
"""Also the name of its domain."""
EVERYONE = "everyone"
_ADMINISTRATOR_EVERY = 25
_PROJECTS_PER_FEDERATED_USER = 4


class Assignment(NamedTuple):
    """A role on a project, by names. `domain` is that of the actor, which is a `user` or a `group`."""

    kind: str
    domain: str
    actor: str
    role: str
    project: str


def id_of(name: str) -> str:
    """Return the ID of a domain, a project or a department."""
    return "default" if name == "Default" else sha256(name.encode()).hexdigest()[:32]


def actor_id(kind: str, domain: str, name: str) -> str:
    if (kind, domain) == ("group", PROVIDER):
        return id_of(name)
    return sha256(f"{id_of(domain)}{kind}{name}".encode()).hexdigest()


def unit_claim(number: int) -> str:
    return f"urn:campus:unit:{number}"


@dataclass(frozen=True)
class Truth:
    scale: float

    @cached_property
    def directory_users(self) -> list[str]:
        return self._names("u", 10_000)

    @cached_property
    def teams(self) -> dict[str, list[str]]:
        """The members of each team. Team N has the user with the same number."""
        names = self._names("team-", 300)
        return {name: self.directory_users[number :: len(names)] for number, name in enumerate(names)}

    @cached_property
    def federated_users(self) -> list[str]:
        return self._names("f", 3_000)

    @cached_property
    def federated_administrators(self) -> list[str]:
        return self.federated_users[::_ADMINISTRATOR_EVERY]

    @cached_property
    def departments(self) -> list[str]:
        return self._names("department-", 300)

    @cached_property
    def units(self) -> list[str]:
        """The projects that the mapping's rules name."""
        return self._names("unit-", 300)

    @cached_property
    def projects(self) -> list[str]:
        """The projects of the domain Default."""
        return self._names("project-", 700)

    def unit_of(self, federated_user: str) -> int:
        return int(federated_user.removeprefix("f")) % len(self.units)

    @cached_property
    def rules(self) -> list[dict[str, Any]]:
        """Rule 0 names the user. Rule N maps the claim of unit N to its project if N is odd, or else to department N.

        Longer rules would not fit, because Keystone's column on MariaDB holds 65,535 bytes.
        """
        rules = [{"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}]
        for number in range(1, len(self.units)):
            project = {"projects": [{"name": self.units[number], "roles": [{"name": "member"}]}]}
            group = {"group": {"name": self.departments[number], "domain": {"name": PROVIDER}}}
            remote = [{"type": "OIDC-groups", "any_one_of": [unit_claim(number)]}]
            rules.append({"remote": remote, "local": [project if number % 2 else group]})
        return rules

    @cached_property
    def assignments(self) -> list[Assignment]:
        """Team N is a `member` of project N, and department N a `reader`. Directory users hold most of the rest."""
        held = []
        for team, department, project in zip(self.teams, self.departments, self.projects, strict=False):
            held.append(Assignment("group", DIRECTORY_DOMAIN, team, "member", project))
            held.append(Assignment("group", PROVIDER, department, "reader", project))

        for number, user in enumerate(self.federated_users):
            projects = [self._project(number + step) for step in range(_PROJECTS_PER_FEDERATED_USER)]
            held += (Assignment("user", PROVIDER, user, "member", project) for project in projects)
            held.append(Assignment("user", PROVIDER, user, "member", self.units[self.unit_of(user)]))
        held += (
            Assignment("user", PROVIDER, user, "admin", self.projects[0]) for user in self.federated_administrators
        )

        of_directory_users = (
            Assignment("user", DIRECTORY_DOMAIN, user, "reader", self._project(number + step))
            for step in count(1)
            for number, user in enumerate(self.directory_users)
        )
        return [*held, *islice(of_directory_users, round(50_000 * self.scale) - len(held))]

    def _project(self, number: int) -> str:
        return self.projects[number % len(self.projects)]

    def _names(self, prefix: str, full_size: int) -> list[str]:
        return [f"{prefix}{number}" for number in range(round(full_size * self.scale))]
