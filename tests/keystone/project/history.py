"""A model of two installations that share a cloud, for the stub cloud and for a real one.

A seeded history edits their files, reuses names, adds data and breaks services. It judges the cloud alone, and never a
status. No project with data is deleted, and nobody has a role that no file gives.

A cloud has these coroutines:

    settle(domain, specs, gone)   put the files of the installation with this backend domain into effect
    projects()                    the name and the enabled flag of each team's project, by ID
    roles(id)                     the domain, group and role of each assignment on a project
    add_data(id, rng)             return a handle
    remove_data(handle)
    break_service(handle, rng)    break a service that has this data, and return a coroutine function that repairs it
"""

import random
from collections import Counter
from dataclasses import dataclass, field

DOMAINS = ("corp", "biology")
OWNERS = [(domain, file) for domain in DOMAINS for file in ("sandbox", "lab")]
NAMES = ("alpha", "Alpha", "beta", "gamma", "Gammá", "delta")


def place(name):
    """The names that MariaDB takes for equal have one place."""
    return name.lower().replace("á", "a")


@dataclass(frozen=True)
class File:
    name: str
    roles: frozenset
    policy: str

    def spec(self):
        groups = [{"backendRef": {"name": "corp"}, "name": name, "roles": [role]} for name, role in sorted(self.roles)]
        return {"name": self.name, "domainName": "Default", "groups": groups, "deletionPolicy": self.policy}

    def gives_no_more_than(self, other):
        return all((group, role) in other.roles or (group, "member") in other.roles for group, role in self.roles)


@dataclass
class Project:
    """`owner` is the domain and the file that created it. `removed` is that file as of its removal."""

    owner: tuple
    removed: File | None = None
    data: list = field(default_factory=list)

    @property
    def is_to_be_deleted(self):
        return self.removed is not None and self.removed.policy == "Delete"


class History:
    """`seen` counts the situations that the history has reached."""

    def __init__(self, cloud, groups, seed):
        self.cloud = cloud
        self.groups = groups
        self.rng = random.Random(seed)
        self.files = {}
        self.projects = {}
        self.names = {}
        self.seen = Counter()

    async def run(self, rounds):
        steps = (self.declare, self.declare, self.declare, self.remove, self.reuse_a_name, self.delete_during_a_fault)
        for _ in range(rounds):
            for step in self.rng.sample(steps, len(steps)):
                await step()

    async def declare(self):
        owner = self.rng.choice(OWNERS)
        self.files[owner] = self._random_file(owner, self.rng.choice(["Retain", "Retain", "Delete"]))
        await self.settle()

    async def remove(self):
        if self.files:
            self._remove(self.rng.choice(sorted(self.files)))
            await self.settle()

    async def reuse_a_name(self):
        """Remove a team, and let its name return: with the same file, for another team, or in the other installation."""
        owner = await self._live_owner("Retain")
        former = self.files[owner]
        self._remove(owner)
        await self.settle()

        (group, _), *_ = sorted(former.roles)
        others = frozenset({(other, "member") for other in self.groups if other != group})
        neighbor = (DOMAINS[owner[0] == DOMAINS[0]], owner[1])
        for heir, file in ((owner, File(former.name, others, "Retain")), (neighbor, former), (owner, former)):
            if self._may_declare(heir, file.name):
                await self._replace(heir, file)

    async def delete_during_a_fault(self):
        owner = await self._live_owner("Delete")
        id = self._project_of(owner)
        data = await self.cloud.add_data(id, self.rng)
        self.projects[id].data.append(data)

        repair = await self.cloud.break_service(data, self.rng)
        self._remove(owner)
        await self.settle()
        self.seen["deletion during a fault"] += 1

        await repair()
        await self.settle()

        await self.cloud.remove_data(self.projects[id].data.pop())
        await self.settle()

    async def settle(self):
        taken_before = set(map(place, self.names.values()))
        for domain in DOMAINS:
            specs = {name: file.spec() for (other, name), file in self.files.items() if other == domain}
            due = (item.owner for item in self.projects.values() if item.is_to_be_deleted and not item.data)
            await self.cloud.settle(domain, specs, [name for other, name in due if other == domain])

        found = await self.cloud.projects()
        self.names = {id: name for id, (name, _) in found.items()}
        self._check_deletions(found)
        for id, (name, is_enabled) in found.items():
            self._check_access(id, name, is_enabled, await self.cloud.roles(id))

        taken = taken_before | set(map(place, self.names.values()))
        for owner, file in self.files.items():
            if self._project_of(owner) is None:
                assert place(file.name) in taken, f"{owner} has no project, although its name is free"
                self.seen["blocked name"] += 1

    def _check_deletions(self, found):
        for id, project in list(self.projects.items()):
            assert id in found or not project.data, f"the project of {project.owner} was deleted with its data"
            assert (id not in found) == (project.is_to_be_deleted and not project.data), project
            if id not in found:
                del self.projects[id]
                self.seen["deleted project"] += 1

    def _check_access(self, id, name, is_enabled, roles):
        if id not in self.projects:
            (domain,) = {domain for domain, _, _ in roles}
            (owner,) = (key for key, file in self.files.items() if (key[0], file.name) == (domain, name))
            assert self._project_of(owner) is None, f"{owner} has a second project"
            self.projects[id] = Project(owner)

        project = self.projects[id]
        file = self.files.get(project.owner)
        if project.removed and file and self._project_of(project.owner) is None and place(file.name) == place(name):
            assert is_enabled == file.gives_no_more_than(project.removed), "a project returns to its team alone"
            self.seen["returned project" if is_enabled else "refused heir"] += 1
            project.removed = None if is_enabled else project.removed

        if project.removed:
            assert (is_enabled, roles) == (False, set()), f"the removed project {name} gives access"
            return

        given = {(project.owner[0], group, role) for group, role in file.roles}
        assert is_enabled
        assert roles <= given, f"nobody's file gives {roles - given} on {name}"
        assert roles == given or name != file.name, f"{name} lacks {given - roles}"

    async def _live_owner(self, policy):
        """Give some file a project of its own under a name that was never used, and return that file's key."""
        owner = self.rng.choice(OWNERS)
        self.seen["new name"] += 1
        file = self._random_file(owner, policy)
        self.files[owner] = File(f"team-{self.seen['new name']}", file.roles, policy)
        await self.settle()
        return owner

    async def _replace(self, owner, file):
        """Declare a file as a new resource."""
        if owner in self.files:
            self._remove(owner)
            await self.settle()

        self.files[owner] = file
        await self.settle()

    def _remove(self, owner):
        id = self._project_of(owner)
        file = self.files.pop(owner)
        if id is not None:
            self.projects[id].removed = file

    def _project_of(self, owner):
        return next((id for id, item in self.projects.items() if item.owner == owner and not item.removed), None)

    def _may_declare(self, owner, name):
        """Admission refuses two resources of one installation for one project."""
        others = (file for key, file in self.files.items() if key[0] == owner[0] and key != owner)
        return all(place(file.name) != place(name) for file in others)

    def _random_file(self, owner, policy):
        name = self.rng.choice([name for name in NAMES if self._may_declare(owner, name)])
        groups = self.rng.sample(self.groups, self.rng.randint(1, len(self.groups)))
        return File(name, frozenset((group, self.rng.choice(["member", "reader"])) for group in groups), policy)
