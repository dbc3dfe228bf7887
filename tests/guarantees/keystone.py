"""Subjects for the Keystone kinds, on the stub cloud."""

from contextlib import asynccontextmanager
from copy import deepcopy

from tests.keystone.clouds import Cloud, base_data, stub_cloud
from tests.keystone.external.harness import NAMESPACE
from tests.keystone.project.harness import Teams, add_services, entry
from tests.keystone.service import federated
from tests.keystone.stub_provider import StubProvider

from moorage.core.meta import Key
from moorage.keystone.types.backend import KIND as BACKEND_KIND
from moorage.keystone.types.external import KIND as EXTERNAL_KIND
from moorage.keystone.types.project import KIND as PROJECT_KIND
from moorage.keystone.types.service import KIND as SERVICE_KIND
from moorage.kube.resources import CONFIG_MAPS, DEPLOYMENTS, PVCS, SECRETS

from .faults import Deleted, Outage, Typo, broken
from .subject import Guarantee, PreparedSubject

CA = {"caBundleSecretRef": {"name": "ca"}}
API_DOWN = Outage("api_down", delays=True)
LDAP_EDIT = frozenset({"mallory"})
"""A fault that holds back the LDAP settings does not delay the removal of a role."""
METADATA_URL = "https://idp.acme.test/metadata"


class InCloud(PreparedSubject):
    """The controllers of the Keystone and of its backends run."""

    name = "corp"
    is_external = False
    external_spec = {}

    @classmethod
    def base_data(cls):
        return base_data(is_external=cls.is_external)

    @classmethod
    def new_stubs(cls):
        return stub_cloud(), {}

    @classmethod
    @asynccontextmanager
    async def serve(cls, client, stubs, port):
        stub, documents = stubs
        stub.port = port
        async with stub:
            env = Cloud(
                client, stub.url, stub, is_external=cls.is_external, documents=documents, provider=StubProvider()
            )
            yield cls(env, Key(NAMESPACE, cls.name))

    async def create_parent(self):
        if self.is_external:
            await self.harness.add_keystone(**self.external_spec)

    @property
    def cloud(self):
        return self.harness.cloud

    async def settle(self):
        await self.harness.settle()

    async def served(self):
        return await self.harness.served_files(), deepcopy((self.cloud.federated, self.cloud.configs))

    async def data(self):
        """The only tag is the ownership marker, which a deletion removes."""
        return {id: domain | {"tags": []} for id, domain in deepcopy(self.cloud.domains).items()}

    def api_down(self):
        return self._failing(".")

    def writes_refused(self):
        return self._failing("^(PUT|PATCH|DELETE) ")

    @asynccontextmanager
    async def _failing(self, pattern):
        self.cloud.fail(pattern, 500, times=-1)
        yield
        self.cloud.failures.clear()


class Ldap(InCloud):
    kind = BACKEND_KIND
    faults = (
        Typo("ldap.bindCredentialsSecretRef.name", delays=LDAP_EDIT),
        Deleted("ldap.tls.caBundleSecretRef.name", delays=LDAP_EDIT),
        Outage("directory_down", delays=frozenset({"member"})),
    )
    exempt = {"keystoneRef": "it is immutable; the outages break the Keystone that it names"}
    edits = {"ldap.users.filter": "(!(uid=mallory))", "groups.0.roleAssignments.1": None}
    removed = frozenset({"mallory", "member"})

    async def populate(self):
        await self._attach(url=self.harness.directory_url("ldaps"), tls=CA)

    async def _attach(self, **block):
        self.cloud.directory_groups["1"] = "staff"
        roles = [{"role": role, "domain": True} for role in ("reader", "member")]
        await self.harness.attach_groups(self.name, [{"name": "staff", "roleAssignments": roles}], **block)

    async def access(self):
        settings = (await self.harness.served_files()).get("keystone.corp.conf") or self.cloud.configs
        users = {user for user in ("alice", "mallory") if settings and user not in str(settings)}
        return users | {role for _, role, _ in self.cloud.federated.granted()}

    @asynccontextmanager
    async def directory_down(self):
        self.cloud.directory_is_down = True
        yield
        self.cloud.directory_is_down = False


class ExternalLdapApi(Ldap):
    is_external = True
    external_spec = {"domainConfig": "API"}
    faults = (Typo("ldap.bindCredentialsSecretRef.name", delays=LDAP_EDIT), API_DOWN)

    async def populate(self):
        await self._attach()


class ExternalLdapFiles(ExternalLdapApi):
    external_spec = {"domainConfig": "Files"}
    faults = (Deleted("ldap.bindCredentialsSecretRef.name", delays=LDAP_EDIT),)


class Federated(InCloud):
    kind = BACKEND_KIND
    edits = {"mappings.0.remote.1.notAnyOf": ["mallory"], "groups.0.roleAssignments.1": None}
    removed = frozenset({"mallory", "member"})

    async def access(self):
        objects = self.cloud.federated
        protected = any(b"identity_providers/corp/" in text for text in (await self.harness.served_files()).values())
        if not protected or not objects.providers.get(self.name, {}).get("enabled"):
            return set()

        users = {user for user in ("alice", "mallory") if user not in str(objects.mappings)}
        return users | {role for _, role, _ in objects.granted()}


class Oidc(Federated):
    faults = (
        Typo("oidc.clientSecretRef.name"),
        Deleted("oidc.caBundleSecretRef.name"),
        Outage("wrong_client_secret"),
        API_DOWN,
    )

    async def populate(self):
        await self.harness.attach(self.name, "OIDC", **CA)

    @asynccontextmanager
    async def wrong_client_secret(self):
        await self.harness.secret("client", clientSecret="wrong")
        yield
        await self.harness.secret("client", clientSecret=self.harness.provider.secret)


class ExternalOidc(Oidc):
    is_external = True
    faults = (
        Deleted("oidc.clientSecretRef.name"),
        Typo("oidc.endpoints.tokenEndpoint"),
        Typo("oidc.clientID", delays={"mallory"}),  # that edit of the rules also admits someone
        *broken("oidc.caBundleSecretRef.name"),
        API_DOWN,
        Outage("writes_refused", delays=True),
    )


class Saml(Federated):
    faults = (Deleted("saml.idpMetadata.secretRef.name"), Deleted("saml.sp.certificateSecretRef.name"))

    async def populate(self):
        await self.harness.attach(self.name, "SAML")


class ExternalSaml(Federated):
    is_external = True
    faults = (
        Typo("saml.idpMetadata.url"),
        Typo("saml.idpMetadata.caBundleSecretRef.name"),
        Deleted("saml.sp.certificateSecretRef.name"),
    )

    async def populate(self):
        self.harness.documents[METADATA_URL] = federated.idp_metadata().encode()
        await self.harness.attach(self.name, "SAML", idpMetadata={"secretRef": None, "url": METADATA_URL, **CA})


class Keystone(InCloud):
    kind = SERVICE_KIND
    name = "keystone"
    faults = (
        Typo("bootstrap.adminPasswordSecretRef.name"),
        *broken("policyOverrides.configMapRef.name", CONFIG_MAPS, delays=True),
    )
    exempt = {
        "*.clusterRef": "it needs another operator's API; see test_optional_features.py",
        "gateway.parentRef": "it needs another operator's API; see test_optional_features.py",
        "secretStoreRef": "it needs another operator's API; see test_optional_features.py",
        "targetClusterRef": "it is immutable; see test_target_cluster.py",
    }
    edits = {"federation.trustedDashboards.0": None}
    removed = frozenset({"old.acme.test"})
    dashboards = ("old.acme.test", "new.acme.test")

    async def populate(self):
        await self.harness.create(CONFIG_MAPS, "policy", data={"policy.yaml": '"identity:list_users": "role:admin"'})
        urls = [f"https://{host}/auth/websso/" for host in self.dashboards]
        await self.edit({"policyOverrides": {"configMapRef": {"name": "policy"}}, "federation.trustedDashboards": urls})

    async def served(self):
        return (await self.client.get(DEPLOYMENTS, self.key))["spec"]

    async def access(self):
        if await self.stored() is None:
            return set()  # the garbage collector deletes the pods

        volumes = {item["name"]: item for item in (await self.served())["template"]["spec"]["volumes"]}
        config = await self.harness.get(volumes["config"]["configMap"]["name"], CONFIG_MAPS)
        return {host for host in self.dashboards if host in config["data"]["keystone.conf"]}

    async def kept_children(self):
        names = {"keystone-data": PVCS, "keystone-fernet-keys": SECRETS, "keystone-credential-keys": SECRETS}
        return [await self.harness.get(name, resource) for name, resource in names.items()]

    async def data(self):
        return {child["metadata"]["uid"]: child.get("data") for child in await self.kept_children()}


class KeystoneOnDatabaseServer(Keystone):
    name = "other"
    faults = (
        *broken("database.secretRef.name"),
        *broken("database.tls.caBundleSecretRef.name"),
        Typo("database.tls.clientCertSecretRef.name"),
    )

    async def populate(self):
        spec = (await self.harness.get("keystone", self.kind.resource))["spec"]
        await self.harness.delete("keystone", self.kind.resource)
        await self.harness.secret("db", username="keystone", password="db-password")

        tls = {"mode": "verify-full", "clientCertSecretRef": {"name": "pair"}, **CA}
        database = {"host": "127.0.0.1", "database": "keystone", "secretRef": {"name": "db"}, "tls": tls}
        await self.harness.create(self.kind.resource, self.name, spec=spec | {"database": database})
        await super().populate()

    async def kept_children(self):
        return [await self.harness.get(f"{self.name}-{keys}-keys", SECRETS) for keys in ("fernet", "credential")]


class ExternalKeystone(InCloud):
    kind = EXTERNAL_KIND
    name = "cloud"
    is_external = True
    external_spec = CA
    faults = (Typo("adminCredential.passwordSecretRef.name"), Deleted("caBundleSecretRef.name"))
    exempt = {
        Guarantee.REMOVAL: "its backends give the access",
        "adminCredential.applicationCredentialSecretRef": "it is read like the password, in place of it",
    }
    edits = {"authMethods": ["password", "token"]}

    async def populate(self):
        await self.harness.attach("corp", "OIDC")

    async def settle(self):
        """Its deletion waits for that of its backends."""
        stored = await self.stored()
        if stored and stored["metadata"].get("deletionTimestamp") and await self.harness.get("corp"):
            await self.harness.delete("corp")
        await super().settle()

    async def edit_is_in_effect(self):
        return b"password,token,openid" in (await self.harness.served_files())["keystone.conf"]


class Project(InCloud):
    kind = PROJECT_KIND
    name = "optics"
    is_external = True
    external_spec = {"domainConfig": "API"}
    faults = (
        Typo("groups.1.backendRef.name", stops="the entry has left the backend that granted its role"),
        Typo("volumeTypes.0", stops="the entry no longer names the type"),
        Outage("cinder_down"),
        API_DOWN,
    )
    exempt = {"keystoneRef": "it is immutable; the outages break the Keystone that it names"}
    edits = {"groups.0.roles.1": None}
    removed = frozenset({"staff: member"})

    @property
    def teams(self):
        return Teams(self.harness)

    async def populate(self):
        add_services(self.cloud)
        self.cloud.directory_groups = {"1": "staff", "2": "ops"}
        await self.harness.attach_groups("corp", None)
        groups = [entry("staff", "reader", "member"), entry("ops", "reader")]
        await self.teams.declare(groups=groups, quotas={"volume": {"volumes": 5}}, volumeTypes=["nvme"])

    async def served(self):
        return deepcopy((self.teams.project(), self.teams.granted(), self.teams.openstack.access))

    async def access(self):
        return {f"{group}: {role}" for group, role, _ in self.teams.granted()}

    async def data(self):
        return {id: project["name"] for id, project in self.teams.keystone.projects.items()}

    def cinder_down(self):
        return self._failing("/block-storage/")


SUBJECTS = (
    Project,
    Keystone,
    KeystoneOnDatabaseServer,
    ExternalKeystone,
    Ldap,
    ExternalLdapApi,
    ExternalLdapFiles,
    Oidc,
    ExternalOidc,
    Saml,
    ExternalSaml,
)
