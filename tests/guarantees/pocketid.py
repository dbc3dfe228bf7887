"""Subjects for the Pocket-ID kinds, on the fake server."""

import json
from contextlib import asynccontextmanager
from copy import deepcopy
from uuid import uuid4

from tests.crashpoints import cached_context, reconcile_until_stable
from tests.fakes.pocketid import Fake, serving
from tests.fakes.pocketid.model import Group as ServerGroup
from tests.pocketid.instance import harness as deployed
from tests.pocketid.lifecycle.harness import NAMESPACE, Harness, prepare
from tests.pocketid.oidcclient.features import JWK
from tests.pocketid.oidcclient.harness import CALLBACK, DECLARED

from moorage.core.meta import Key, is_terminating, key_of
from moorage.kube.resources import CONFIG_MAPS, PVCS, SECRETS
from moorage.pocketid import SYSTEM
from moorage.pocketid.types import api, instance, oidcclient, user, usergroup
from moorage.pocketid.user.retention import DISABLED_FOR

from .faults import Deleted, Outage, Typo, broken
from .subject import Guarantee, PreparedSubject, Subject

SERVER_FAULTS = (
    Typo("instanceSelector.matchLabels.server", delays=True),
    Outage("server_down", delays=True),
    Outage("writes_refused", delays=True),
)
DECLARED_IN_FULL = "the manifest declares everything that deletion removes"
OLD_CALLBACK = "https://old.example.org/cb"


class OnServer(PreparedSubject):
    """A resource of an external instance. All five controllers run."""

    name = "subject"

    @classmethod
    def base_data(cls):
        return prepare

    @classmethod
    def new_stubs(cls):
        return Fake()

    @classmethod
    @asynccontextmanager
    async def serve(cls, client, stubs, port):
        async with serving(stubs, port) as url:
            yield cls(Harness(client, stubs, None, url), Key(NAMESPACE, cls.name))

    async def create_parent(self):
        await self.harness.set_secret("api-key", token=self.harness.fake.api_key)
        await self.harness.create_instance()

        labels = {"metadata": {"labels": {"server": "main"}}}
        await self.client.patch(instance.KIND.resource, Key(NAMESPACE, "main"), labels)

    async def create(self, **spec):
        kind = self.kind.kind.removeprefix("PocketID")
        await self.harness.create(kind, self.name, instanceSelector={"matchLabels": {"server": "main"}}, **spec)

    @property
    def store(self):
        return self.harness.fake.store

    async def settle(self):
        """The controllers are registered in the order of their dependencies, so one round is enough."""
        async with cached_context(self.client, SYSTEM.controllers) as ctx:
            for controller in SYSTEM.controllers:
                for obj in ctx.cache.list(controller.kind.resource):
                    await reconcile_until_stable(controller, ctx, key_of(obj))

    async def served(self):
        return deepcopy(self.store)

    def server_down(self):
        return self._failing("*")

    def writes_refused(self):
        return self._failing("[PD]*")  # POST, PUT and DELETE

    @asynccontextmanager
    async def _failing(self, method):
        self.harness.fake.faults.add("status", method=method, times=-1)
        yield
        self.harness.fake.faults.clear()


class Client(OnServer):
    kind = oidcclient.KIND
    faults = (
        *SERVER_FAULTS,
        *broken("federatedIdentities.0.publicKeys.0.valueFrom.configMapKeyRef.name", CONFIG_MAPS),
        Typo("allowedUserGroups.0.name", delays={"group former"}),
        Deleted("allowedUserGroups.0.name", usergroup.KIND.resource),
        Typo("allowedUserGroups.1.groupName", delays={"group former"}),
        Typo("apiAccess.0.apiRef.name", delays={"orders write", "billing read"}),
        Deleted("apiAccess.0.apiRef.name", api.KIND.resource, delays={"orders write"}),
        Typo("apiAccess.0.clientPermissions.0", delays={"orders write"}),
        *broken("scim.tokenSecretRef.name"),
        *broken("clientSecretRef.name"),
    )
    exempt = {Guarantee.DATA: DECLARED_IN_FULL, "claimMappingPolicyRef": "admission refuses it"}
    edits = {
        "callbackUrls.1": None,
        "federatedIdentities.1": None,
        "allowedUserGroups.2": None,
        "apiAccess.0.clientPermissions.1": None,
        "apiAccess.1": None,
    }
    removed = {OLD_CALLBACK, "https://old-ci.example.org", "group former", "orders write", "billing read"}

    async def populate(self):
        env = self.harness
        await env.set_secret("scim", token="scim-token")
        await env.set_secret("declared", secret=DECLARED)
        keys = {"metadata": {"name": "keys", "namespace": NAMESPACE}, "data": {"jwks": json.dumps(JWK)}}
        await env.client.create(CONFIG_MAPS, keys)

        for name in ("staff", "guests", "former"):
            await env.create("UserGroup", name)
        for name in ("orders", "billing"):
            await env.create("API", name, resource=f"https://{name}.example.org", permissions=permissions())

        from_config_map = {"valueFrom": {"configMapKeyRef": {"name": "keys", "key": "jwks"}}}
        await self.create(
            callbackUrls=[CALLBACK, OLD_CALLBACK],
            federatedIdentities=[
                {"issuer": "https://ci.example.org", "publicKeys": [from_config_map]},
                {"issuer": "https://old-ci.example.org", "publicKeys": [{"value": JWK}]},
            ],
            allowedUserGroups=[{"name": "staff"}, {"groupName": "guests"}, {"name": "former"}],
            apiAccess=[
                {"apiRef": {"name": "orders"}, "clientPermissions": ["read", "write"]},
                {"apiRef": {"name": "billing"}, "clientPermissions": ["read"]},
            ],
            scim={"endpoint": "https://wiki.example.org/scim", "tokenSecretRef": {"name": "scim", "key": "token"}},
            clientSecretRef={"name": "declared", "key": "secret"},
        )

    async def access(self):
        found = set()

        for client in self.store.clients.values():
            found |= set(client.settings["callbackURLs"])
            found |= {identity["issuer"] for identity in client.settings["federatedIdentities"]}
            found |= {f"group {self.store.groups[id].name}" for id in client.groups}
            if not client.settings["isGroupRestricted"]:
                found.add("all users")

        for (id, _), grant in self.store.grants.items():
            granted = self.store.apis[id]
            found |= {
                f"{granted.name} {item.key}" for item in granted.permissions if item.id in grant.client_permissions
            }

        return found


class Group(OnServer):
    kind = usergroup.KIND
    faults = (
        *SERVER_FAULTS,
        *broken("users.userRefs.0.name", user.KIND.resource, delays={"former"}),
        Typo("users.usernames.0", stops="a member whose username is no longer declared is removed"),
    )
    exempt = {Guarantee.DATA: DECLARED_IN_FULL}
    edits = {"users.userRefs.1": None, "customClaims": None}
    removed = {"former", "claim role"}

    async def populate(self):
        await self.harness.create("User", "referenced", userID=str(uuid4()))  # finds its user after a forced deletion
        for name in ("named", "former"):
            await self.harness.create("User", name)

        users = {"userRefs": [{"name": "referenced"}, {"name": "former"}], "usernames": ["named"]}
        await self.create(users=users, customClaims=[{"key": "role", "value": "editor"}])

    async def access(self):
        groups = self.store.groups.values()
        members = {self.store.users[id].settings["username"] for group in groups for id in group.users}
        return members | {f"claim {key}" for group in groups for key, _ in group.claims}


class ListingGroup(Group):
    """A group whose list is all that restricts a client."""

    faults = (Typo("allowedOIDCClients.0.name"), Typo("allowedOIDCClients.0.namespace"))

    async def populate(self):
        await super().populate()
        await self.harness.create("OIDCClient", "payroll", callbackUrls=[CALLBACK])
        await self.edit({"allowedOIDCClients": [{"name": "payroll", "namespace": NAMESPACE}]})

    async def access(self):
        [client] = self.store.clients.values()
        allowed = {f"group {id}" for id in client.groups} if client.settings["isGroupRestricted"] else {"all users"}
        return await super().access() | allowed


class User(OnServer):
    kind = user.KIND
    faults = (
        *SERVER_FAULTS,
        *broken("email.valueFrom.name"),
        *broken("userInfoSecretRef.name"),
        Outage("secret_taken"),
    )
    exempt = {"*[nN]ame.valueFrom": "resolved like email.valueFrom", "apiKeys.secretRef": "names an output"}
    edits = {"admin": False, "disabled": True, "apiKeys": None, "customClaims": None}
    removed = {"admin", "login", "API key", "claim role"}
    outlives_deletion = {"admin", "claim role", f"claim {DISABLED_FOR}"}

    async def populate(self):
        await self.harness.set_secret("address", email="subject@example.org")
        await self.harness.set_secret("profile", username="from-secret", firstName="First")
        await self.create(
            email={"valueFrom": {"name": "address", "key": "email"}},
            userInfoSecretRef={"name": "profile"},
            admin=True,
            apiKeys=[{"name": "pipeline"}],
            customClaims=[{"key": "role", "value": "editor"}],
        )

    @asynccontextmanager
    async def secret_taken(self):
        key = Key(NAMESPACE, self.name + user.DATA_SUFFIX)
        await self.client.patch(SECRETS, key, {"metadata": {"ownerReferences": None}})
        yield
        await self.client.delete(SECRETS, key)

    @property
    def account(self):
        return next(item for item in self.store.users.values() if item.settings["username"] == "from-secret")

    async def access(self):
        settings = self.account.settings
        flags = {"admin": settings["isAdmin"], "login": not settings["disabled"], "API key": self.store.keys}
        return {name for name, on in flags.items() if on} | {f"claim {key}" for key, _ in self.account.claims}

    async def data(self):
        return {"the account with its passkeys": self.account.id}


class Api(OnServer):
    kind = api.KIND
    faults = SERVER_FAULTS
    exempt = {Guarantee.DATA: DECLARED_IN_FULL, "tokenExchange.clientRef": "see lifecycle/test_api_settings.py"}
    edits = {"permissions.1": None}
    removed = {"write"}

    async def populate(self):
        await self.create(resource="https://orders.example.org", permissions=permissions())

    async def access(self):
        return {permission.key for item in self.store.apis.values() for permission in item.permissions}


def permissions():
    return [{"key": key, "name": key} for key in ("read", "write")]


class ExternalInstance(OnServer):
    kind = instance.KIND
    name = "main"
    faults = (*broken("external.apiKeySecretRef.name"), Outage("server_down"))
    exempt = {
        Guarantee.REMOVAL: "the other kinds' controllers read the allowed namespaces from its spec",
        "external.clientCredentials.*": "resolved like apiKeySecretRef",
    }
    edits = {"external.apiKeySecretRef.key": "second"}

    async def populate(self):
        await self.harness.set_secret("api-key", second=self.harness.fake.api_key)
        self.store.groups["existing"] = ServerGroup("existing", "existing", 0, id="existing")

    async def settle(self):
        self.harness.fake.journal.clear()
        await super().settle()

    async def edit_is_in_effect(self):
        """The server accepted the key after the edit."""
        accepted = any(entry.who == "static" and entry.status == 200 for entry in self.harness.fake.journal)
        return accepted and await self.field("external.apiKeySecretRef.key") == "second"

    async def data(self):
        return deepcopy(self.store.groups)


class DeployedInstance(Subject):
    kind = instance.KIND
    faults = (
        Deleted("encryptionKey.valueFrom.secretKeyRef.name"),  # not needed once the operator holds the key
        *broken("smtp.password.valueFrom.secretKeyRef.name", delays=True),
        *broken("env.0.valueFrom.secretKeyRef.name", delays=True),
        Outage("rollout_stuck", delays=True),
    )
    exempt = {
        "*.valueFrom": "resolved like smtp.password.valueFrom",
        "tls.secretRef": "resolved like smtp.password.valueFrom",
        "persistence.existingClaim": "every change of storage is held back: see test_holds.py",
        "persistence.cache.existingClaim": "it holds no data, and the kubelet resolves it",
        "route.parentRefs": "the Gateway's controller resolves it",
    }
    edits = {"userManagement.allowUserSignups": "disabled"}
    removed = {"sign-up"}

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        async with deployed.embedded(folder) as client, deployed.harness(client, folder) as env:
            sources = {}
            for name in ("encryption", "mail", "extra"):
                await env.set_secret(name, value=deployed.KEY)
                sources[name] = {"valueFrom": {"secretKeyRef": {"name": name, "key": "value"}}}

            await env.create(
                encryptionKey=sources["encryption"],
                smtp={"host": "127.0.0.1", "port": 25, "from": "id@example.org", "password": sources["mail"]},
                env=[{"name": "EXTRA", **sources["extra"]}],
                userManagement={"allowUserSignups": "open"},
            )
            yield cls(env, env.key)

    async def settle(self):
        stored = await self.stored()
        if stored and is_terminating(stored):
            self.harness.pods_run = False  # its Secrets may be collected before a pod has started

        await self.harness.drive()

    @asynccontextmanager
    async def rollout_stuck(self):
        self.harness.pods_run = False
        yield
        self.harness.pods_run = True

    async def served(self):
        return (await self.harness.workload())["spec"], await self.harness.secret_data("id-settings")

    async def access(self):
        running = await self.stored() is not None
        return {"sign-up"} if running and self.harness.pod_env["ALLOW_USER_SIGNUPS"] == "open" else set()

    async def kept_children(self):
        return [await self.harness.get(PVCS, "id-data"), await self.harness.get(SECRETS, "id-held-encryption-key")]

    async def data(self):
        return {child["metadata"]["uid"]: child.get("data") for child in await self.kept_children()}


SUBJECTS = (ExternalInstance, DeployedInstance, User, Group, ListingGroup, Api, Client)
