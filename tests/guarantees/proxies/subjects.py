"""The subjects whose controllers send requests to a server, and what each server stores for them."""

from tests.guarantees import keystone, pocketid


class ProjectWithServices(keystone.Project):
    """It has a quota in each service, and loses a role, a volume type and a part of a quota."""

    edits = {"groups.0.roles.1": None, "volumeTypes": None, "quotas.compute.cores": 2}

    async def populate(self):
        await super().populate()
        await self.edit({"quotas.compute": {"cores": 8}, "quotas.network": {"router": 1}})

    async def access(self):
        openstack = self.teams.openstack
        limits = {f"{key}: {limit}" for quota in openstack.limits.values() for key, limit in quota.items()}
        return await super().access() | limits | {name for name, _ in openstack.access}


class ProjectWithVolume(ProjectWithServices):
    """Its deletion must wait."""

    async def settle(self):
        if project := self.teams.project():
            self.teams.openstack.contents["volumes", project["id"]] = ["thesis"]
        await super().settle()


class User(pocketid.User):
    """It stays enabled, because a disabled user's keys stop working even if their deletion has failed."""

    edits = {"admin": False, "apiKeys": None, "customClaims": None}

    async def access(self):
        exists = any(item.settings["username"] == "from-secret" for item in self.store.users.values())
        return await super().access() if exists else set()


class DeployedInstance(pocketid.DeployedInstance):
    async def access(self):
        return await super().access() if self.harness.pod_env else set()


SUBJECTS = (
    ProjectWithServices,
    keystone.Ldap,
    keystone.ExternalLdapApi,
    keystone.ExternalLdapFiles,
    keystone.Oidc,
    keystone.ExternalOidc,
    keystone.Saml,
    keystone.ExternalSaml,
    pocketid.ExternalInstance,
    DeployedInstance,
    User,
    pocketid.Group,
    pocketid.Api,
    pocketid.Client,
)

DELETING_DATA = {
    ProjectWithServices: "deletionPolicy",
    ProjectWithVolume: "deletionPolicy",
    keystone.Ldap: "domain.deletionPolicy",
    keystone.ExternalLdapApi: "domain.deletionPolicy",
    keystone.Oidc: "domain.deletionPolicy",
    keystone.ExternalOidc: "domain.deletionPolicy",
    User: "deletionPolicy",
}
"""The field whose value `Delete` makes a deletion remove what it would retain."""

EXEMPT = {
    "Keystone": "it sends only health checks, which the subjects of its backends include",
    "ExternalKeystone": "as for a Keystone",
    "Cinder": "it sends only health checks",
    "CinderBackend": "its volume types are written to the database, by a Job",
    "CinderBackupBackend": "it writes only Kubernetes objects",
    "DelegatableService": "it talks to the delegation service; see tests/delegation",
}


def objects_of(subject):
    """Describe each object on the subject's server, by its ID. The descriptions are the same in every run."""
    if isinstance(subject, keystone.InCloud):
        return _keystone_objects(subject.cloud)
    return _pocketid_objects(subject.harness.fake.store)


def _keystone_objects(cloud):
    stored = cloud.federated
    tables = {
        "domain": cloud.domains,
        "project": stored.projects,
        "provider": stored.providers,
        "mapping": stored.mappings,
        "protocol": stored.protocols,
        "group": {id: group for id, group in stored.groups.items() if len(id) == 32},  # the others are a directory's
    }
    found = {
        (kind, id): f"{kind} {item.get('name', id)}" + ("" if item.get("enabled", True) else " (disabled)")
        for kind, table in tables.items()
        for id, item in table.items()
    }
    return found | {("config", id): "domain configuration" for id in cloud.configs}


def _pocketid_objects(store):
    kinds = ("clients", "groups", "users", "keys", "apis", "grants", "providers")
    found = {(kind, id): kind for kind in kinds for id in getattr(store, kind)}
    return found | {("secrets", item.id): "secrets" for client in store.clients.values() for item in client.secrets}
