"""Reads a history's access and objects from Keystone's API and the fake Pocket-ID's rows, without Moorage's clients."""

from tests.e2e.partitions.access import BACKEND, CLIENT, EXISTS, GROUP, USER, Access, Declared, Resource
from tests.fakes.pocketid.model import STATIC_OWNER

_OBJECTS = {
    BACKEND: ("domain", "group of domain", "identity provider", "mapping", "protocol of"),
    USER: ("user",),
    GROUP: ("user group",),
    CLIENT: ("client", "secret of client"),
}


def owned_objects(declared: Declared):
    """Return the objects that these resources account for, in the words of the methods `objects`."""
    return tuple(f"{what} {resource.name}" for resource in declared for what in _OBJECTS[resource.kind])


class KeystoneState:
    """The part of Keystone whose names start with `namespace`. It creates the project on which groups get roles."""

    def __init__(self, servers, namespace):
        self._request = servers.keystone
        self._prefix = f"{namespace}-"
        self._project = self._request("POST", "/projects", {"project": {"name": namespace}})["project"]["id"]

    def access(self):
        rights = [(provider["id"], EXISTS) for provider in self._providers() if provider["enabled"]]

        path = f"/role_assignments?scope.project.id={self._project}&include_names"
        for assignment in self._request("GET", path)["role_assignments"]:
            rights.append((assignment["group"]["domain"]["name"], assignment["role"]["name"]))

        return frozenset(Access(Resource(BACKEND, self._backend(name)), right) for name, right in rights)

    def objects(self):
        for domain in self._list("/domains", "name"):
            backend = self._backend(domain["name"])
            yield f"domain {backend}"
            for _ in self._request("GET", f"/groups?domain_id={domain['id']}")["groups"]:
                yield f"group of domain {backend}"

        for provider in self._providers():
            backend = self._backend(provider["id"])
            yield f"identity provider {backend}"
            for _ in self._request("GET", f"/OS-FEDERATION/identity_providers/{provider['id']}/protocols")["protocols"]:
                yield f"protocol of {backend}"

        for mapping in self._list("/OS-FEDERATION/mappings", "id"):
            yield f"mapping {self._backend(mapping['id']).removesuffix('-mapping')}"

    def _providers(self):
        return self._list("/OS-FEDERATION/identity_providers", "id")

    def _list(self, path, name_field):
        items = self._request("GET", path)[path.rpartition("/")[2]]
        return [item for item in items if item[name_field].startswith(self._prefix)]

    def _backend(self, name):
        return name.removeprefix(self._prefix)


class PocketIdState:
    def __init__(self, fake):
        self._store = fake.store

    def access(self):
        return frozenset(Access(Resource(kind, name), right) for kind, name, right in self._rights())

    def objects(self):
        yield from (f"user {user.settings['username']}" for user in self._users())
        yield from (f"user group {group.name}" for group in self._store.groups.values())
        for client in self._store.clients.values():
            yield f"client {client.settings['name']}"
            yield from (f"secret of client {client.settings['name']}" for _ in client.secrets)

    def _rights(self):
        for user in self._users():
            name = user.settings["username"]
            yield USER, name, EXISTS
            if user.settings["isAdmin"]:
                yield USER, name, "admin"
            if not user.settings["disabled"]:
                yield USER, name, "enabled"

        for group in self._store.groups.values():
            yield GROUP, group.name, EXISTS
            yield from ((GROUP, group.name, self._store.users[id].settings["username"]) for id in group.users)

        yield from ((CLIENT, client.settings["name"], EXISTS) for client in self._store.clients.values())

    def _users(self):
        return [user for user in list(self._store.users.values()) if user.id != STATIC_OWNER]
