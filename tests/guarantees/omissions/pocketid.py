"""The Pocket-ID kinds, judged by logins and token requests at a fake server that the operator deploys."""

import contextlib
import json
import secrets
import time

import pytest
from tests.fakes.idp.keys import SigningKey
from tests.fakes.pocketid import probes
from tests.fakes.pocketid.federated import JWT_BEARER
from tests.pocketid.instance.harness import NAME, SPEC
from tests.pocketid.site import CALLBACK, Site

from moorage.kube.resources import PVCS
from moorage.pocketid.types import api, instance, oidcclient, user, usergroup

from .example import Example

AUDIENCE = "https://orders.example.org"
ORDERS = {"resource": AUDIENCE, "permissions": [{"key": name, "name": name} for name in ("read", "write")]}
APP = {"callbackUrls": [CALLBACK]}
SELECTOR = {"instanceSelector": {"matchExpressions": [{"key": "retired", "operator": "NotIn", "values": ["yes"]}]}}
BOB_ID = "0000000b-0000-4000-8000-000000000000"
WORKLOAD_KEY = SigningKey()


def reader(*permissions):
    return {
        "apiAccess": [{"apiRef": {"namespace": "pocket-id", "name": "orders"}, "clientPermissions": [*permissions]}]
    }


async def accepted(**requests):
    return {name for name, request in requests.items() if await request}


class PocketIDExample(Example):
    marks = (pytest.mark.slow,)
    name = "main"
    others = ()
    """The kind, name and spec of the other resources."""

    def __init__(self, site):
        self.site = site
        self.short_kind = self.kind.kind.removeprefix("PocketID")

    @classmethod
    @contextlib.asynccontextmanager
    async def open(cls, folder):
        async with Site.open(folder) as site:
            example = cls(site)
            await example.prepare()
            for resource in cls.others:
                assert await site.apply(*resource)

            await example.restore()
            assert (await site.ready(example.short_kind, cls.name))[0] in ("Ready", "Reconciled")
            yield example

    async def prepare(self):
        await self.site.create(image="pocket-id:v2.17.0", allowedNamespaces=["*"])

    async def apply(self, spec):
        spec = json.loads(json.dumps(spec).replace("ISSUER", self.site.url))
        if not await self.site.apply(self.short_kind, self.name, spec):
            return False

        await self.site.settle()
        return True

    async def delete(self):
        await self.site.remove(self.short_kind, self.name)
        await self.site.settle()

    async def data(self):
        """A user's passkeys belong to their ID."""
        return {name: row["id"] for name, row in (await self.site.users()).items()}


class InstanceOnVolume(PocketIDExample):
    kind = instance.KIND
    name = NAME
    spec = {
        **SPEC,
        "persistence": {"enabled": True, "existingClaim": "data", "subPath": "id", "path": "/srv/data"},
        "allowedNamespaces": ["blog", "shop"],
        "adminNamespaces": ["shop"],
        "deletionPolicy": "Retain",
    }
    others = (
        ("User", "ada", {}),
        *(("OIDCClient", f"{name}/{name}", APP) for name in ("blog", "forum")),
        ("User", "blog/boss", {"admin": True}),
    )

    async def prepare(self):
        claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
        metadata = {"namespace": self.site.namespace, "name": "data"}
        await self.site.client.create(
            PVCS, {"apiVersion": "v1", "kind": PVCS.kind, "metadata": metadata, "spec": claim}
        )

    async def delete(self):
        await self.site.annotate(leave_objects="true")  # skips the wait for other deletions
        await self.site.delete()

    async def access(self):
        site = self.site
        if not (await site.names())["Deployment"]:
            return set()  # the fake outlives the pod that it stands for

        return await accepted(
            ada=site.logs_in("ada", "blog/blog"),
            boss=site.browser("boss"),
            forum=site.gets_token("forum/forum"),
            setup=self.was_started_empty(),
        )

    async def was_started_empty(self):
        """The controllers fill an empty database at once, so its users are the evidence."""
        self.users = getattr(self, "users", None) or await self.data()
        return await self.data() != self.users


class InstanceOnPostgres(InstanceOnVolume):
    spec = {**SPEC, "databaseUrl": {"value": "postgres://id@127.0.0.1/id"}, "allowedNamespaces": ["blog"]}


class User(PocketIDExample):
    kind = user.KIND
    spec = {
        **SELECTOR,
        "userID": BOB_ID,
        "username": {"value": "bob"},
        "email": {"value": "bob@example.org"},
        "admin": False,
        "customClaims": [{"key": "team", "value": "red"}],
        "deletionPolicy": "Retain",
    }
    others = (("OIDCClient", "app", APP), ("User", "ada", {}))
    outlives_deletion = frozenset({"ada"})

    async def access(self):
        rows = {row["id"]: row for row in (await self.site.users()).values()}
        name = rows[BOB_ID]["username"]
        return await accepted(
            ada=self.site.logs_in("ada", "app"), bob=self.site.logs_in(name, "app"), admin=self.administers(name)
        )

    async def administers(self, name):
        browser = await self.site.browser(name)
        if browser is None:
            return False
        async with self.site.http.get(
            self.site.url + self.site.fake.path("users"), headers=browser.headers
        ) as response:
            return response.ok


class DisabledUser(User):
    spec = {"userID": BOB_ID, "disabled": True}


class Group(PocketIDExample):
    kind = usergroup.KIND
    spec = {
        **SELECTOR,
        "name": "finance",
        "users": {"userRefs": [{"name": "ada"}], "usernames": ["cy"], "userIDs": [BOB_ID]},
        "allowedOIDCClients": [{"name": "payroll"}],
        "deletionPolicy": "Delete",
    }
    others = (
        ("OIDCClient", "payroll", APP),
        ("User", "bob", {"userID": BOB_ID}),
        *(("User", name, {}) for name in ("ada", "cy", "stranger")),
    )

    async def access(self):
        return await accepted(**{name: self.site.logs_in(name, "payroll") for name in ("ada", "bob", "cy", "stranger")})


class Api(PocketIDExample):
    kind = api.KIND
    name = "orders"
    spec = {**SELECTOR, **ORDERS, "allowedNamespaces": ["shop"], "deletionPolicy": "Delete"}
    others = tuple(("OIDCClient", f"{name}/{name}", reader("read")) for name in ("shop", "blog"))
    outlives_deletion = frozenset({"shop"})  # the deletion waits for the client

    async def access(self):
        return await accepted(
            shop=self.site.gets_token("shop/shop", resource=AUDIENCE, scope="read"),
            writer=self.site.gets_token("shop/shop", resource=AUDIENCE, scope="write"),
            blog=self.site.gets_token("blog/blog", resource=AUDIENCE),
        )


class Client(PocketIDExample):
    kind = oidcclient.KIND
    spec = {
        **SELECTOR,
        **APP,
        **reader("read"),
        "clientID": "wiki",
        "isPublic": False,
        "pkceEnabled": True,
        "accessTokenDurationMinutes": 5,
        "allowedUserGroups": [{"name": "staff"}, {"groupName": "guests"}],
        "federatedIdentities": [
            {
                "issuer": "ISSUER",
                "subject": "job",
                "audience": "wiki",
                "publicKeys": [{"value": WORKLOAD_KEY.jwk}],
                "replayProtection": True,
            }
        ],
        "deletionPolicy": "Delete",
    }
    others = (
        ("API", "orders", ORDERS),
        ("UserGroup", "staff", {"users": {"usernames": ["ada"]}}),
        ("UserGroup", "guests", {}),
        *(("User", name, {}) for name in ("ada", "stranger")),
    )

    async def access(self):
        site = self.site
        replayed = self.assertion()
        return await accepted(
            ada=site.logs_in("ada", self.name),
            stranger=site.logs_in("stranger", self.name),
            without_pkce=site.logs_in("ada", self.name, pkce=False),
            reader=site.gets_token(self.name, resource=AUDIENCE, scope="read"),
            writer=site.gets_token(self.name, resource=AUDIENCE, scope="write"),
            long_token=self.gets_long_token(),
            job=self.authenticates(replayed),
            replay=self.authenticates(replayed),
            other_subject=self.authenticates(self.assertion(sub="wiki")),
            other_audience=self.authenticates(self.assertion(aud=site.fake.app_url)),
            other_key=self.authenticates(self.assertion(site.fake.key)),
        )

    def assertion(self, key=WORKLOAD_KEY, **claims):
        usual = {"iss": self.site.url, "sub": "job", "aud": "wiki", "exp": time.time() + 60, "jti": secrets.token_hex()}
        return key.jwt(usual | claims)

    async def authenticates(self, assertion):
        form = {"grant_type": "client_credentials", "client_id": "wiki", "client_assertion_type": JWT_BEARER}
        return (
            await probes.request_token(self.site.http, self.site.url, form | {"client_assertion": assertion})
        ).granted

    async def gets_long_token(self):
        response = await probes.machine_token(self.site.http, self.site.url, *await self.site.credentials(self.name))
        return response.body.get("expires_in", 0) > 300


class ClientWithOneGroup(Client):
    spec = {**APP, "allowedUserGroups": [{"name": "staff"}]}


class ClientWithoutGroups(Client):
    spec = {**APP, "allowedUserGroups": []}


class ClientForNobody(Client):
    spec = {**APP, "allowAllUsers": False}


class ClientWithReauthentication(Client):
    spec = {**APP, "requiresReauthentication": True}


class ClientWithPushedRequests(Client):
    spec = {**APP, "requiresPushedAuthorizationRequests": True}


EXAMPLES = [
    InstanceOnVolume,
    InstanceOnPostgres,
    User,
    DisabledUser,
    Group,
    Api,
    Client,
    ClientWithOneGroup,
    ClientWithoutGroups,
    ClientForNobody,
    ClientWithReauthentication,
    ClientWithPushedRequests,
]
_LABELS = {"It selects the instance as `matchExpressions` does": "instanceSelector.matchLabels"}
_LDAP_ATTRIBUTES = [
    "userUniqueIdentifier",
    "userUsername",
    "userEmail",
    "userFirstName",
    "userLastName",
    "userDisplayName",
    "userProfilePicture",
    "groupMember",
    "groupUniqueIdentifier",
    "groupName",
]
_SECRET_KEYS = [
    "clientID",
    "clientSecret",
    "issuerUrl",
    "callbackUrls",
    "logoutCallbackUrls",
    "discoveryUrl",
    "authorizationUrl",
    "tokenUrl",
    "userinfoUrl",
    "jwksUrl",
    "endSessionUrl",
    "revocationUrl",
    "resource",
    "scopes",
]

UNJUDGED = {
    instance.KIND.kind: {
        "It is required, or only says how the operator reaches a server that it does not change": """
            external.url external.apiUrl external.apiKeySecretRef external.clientCredentials.clientID.value
            external.clientCredentials.clientID.valueFrom external.clientCredentials.clientSecretRef
        """,
        "It is another source for a value that is judged": """
            encryptionKey.valueFrom encryptionKey.generate databaseUrl.valueFrom
        """,
        "The fake keeps no files. Omitting it is held back, which instance/test_holds.py checks": """
            fileBackend s3.bucket s3.endpoint
        """,
        "The fake does not read this setting. Omitting a stricter value is held back, as in instance/test_holds.py": """
            ldap.userSearchFilter ldap.userGroupSearchFilter webauthn ui.configDisabled ui.sessionDuration
            userManagement.allowOwnAccountEdit userManagement.sessionDuration emailNotifications.verificationMode
            outboundAllowedHosts.scim outboundAllowedHosts.backchannelLogout outboundAllowedHosts.federatedJwks
            auditLogRetentionDays trustedProxies.cidrs uiConfigDisabled deviceLoginEnabled allowInsecureCallbackUrls
        """,
        "The fake does not read this setting, and its default admits nobody else and deletes nothing": """
            smtp.tls smtp.skipCertVerify emailNotifications.oneTimeAccessAsAdmin
            emailNotifications.oneTimeAccessAsUnauthenticated ldap.adminGroupName ldap.skipCertVerify
            ldap.softDeleteUsers logging.queryArgs userManagement.emailsVerified userManagement.requireUserEmail
            userManagement.allowUserSignups userManagement.signupDefaultCustomClaims
            userManagement.signupDefaultUserGroupIds outboundAllowedHosts.clientLogo outboundAllowedHosts.clientMetadata
            outboundAllowedHosts.ldapPicture rateLimitingDisabled trustedProxies.enabled cimdUrlAllowlist
            emailNotifications.loginCodes emailNotifications.loginCodesForAdmins ldap.allowProfilePictureOverride
            outboundAllowedHosts.applicationImage previousAppUrl trustedPlatform
        """,
        "The fake has no LDAP sync. It is required, or losing an identifier stops the rollout": " ".join(
            [
                "ldap.enabled ldap.url ldap.bindDN ldap.bindPassword.value ldap.bindPassword.valueFrom ldap.base",
                *(f"ldap.{block}.{name}" for block in ("attributes", "attributeMapping") for name in _LDAP_ATTRIBUTES),
            ]
        ),
        "The fake connects to no other server, and without it the real one cannot connect": """
            s3.region s3.accessKeyID.value s3.accessKeyID.valueFrom s3.accessKeyId.value s3.accessKeyId.valueFrom
            s3.secretAccessKey.value s3.secretAccessKey.valueFrom s3.forcePathStyle s3.disableDefaultIntegrityChecks
            smtp.host smtp.port smtp.from smtp.user smtp.password.value smtp.password.valueFrom
        """,
        "No Gateway runs here, and the pod is simulated": """
            route.enabled route.parentRefs route.hostnames route.name route.labels route.annotations route.template
            serviceTemplate internalAppUrl resources podSecurityContext containerSecurityContext hostUsers
            labels annotations startupProbe readinessProbe livenessProbe persistence.extraVolumeMounts
        """,
        "The fake serves plain HTTP here. Omitting it is held back, which instance/test_tls.py checks": "tls.secretRef",
        "Only the default is supported": "replicas updateStrategy",
        "It is free-form. The holds compare the pod that results from it": "env podTemplate",
        "Admission refuses a change that the existing workload or volume cannot follow": """
            deploymentType persistence.storageClass persistence.size persistence.accessModes
        """,
        "It concerns appearance, notifications, telemetry or timing": """
            OIDCClientRotation.minSpacing metrics.enabled metrics.port emailNotifications.loginNotification
            emailNotifications.loginNotificationMode emailNotifications.apiKeyExpiration emailNotifications.verification
            logging.level logging.json tracing.endpoint ui.appName ui.accentColor ui.homePageUrl ui.disableAnimations
            geoip.maxmindLicenseKey.value geoip.maxmindLicenseKey.valueFrom geoip.dbPath geoip.dbUrl.value
            geoip.dbUrl.valueFrom analyticsDisabled versionCheckDisabled localIPv6Ranges timezone ui.appearance ui.assets.**
            ui.iconLibraryUrl enabledFeatures geoip.cloudflareLocationHeaders auditLogStream.** persistence.cache.**
            ldap.attributes.userLanguage ldap.attributeMapping.userLanguage
        """,
    },
    user.KIND.kind: {
        **_LABELS,
        "It is another source for a value that is judged": "username.valueFrom email.valueFrom userInfoSecretRef",
        "It is only displayed": """
            firstName.value firstName.valueFrom lastName.value lastName.valueFrom displayName.value
            displayName.valueFrom locale apiKeys.description
        """,
        "A key that is declared again has another token. lifecycle/test_user_keys.py checks that the old one is revoked": """
            apiKeys.name apiKeys.expiresAt apiKeys.secretRef
        """,
        "The key keeps its scopes, which lifecycle/test_key_scopes.py checks": "apiKeys.scopes",
        "The server keeps the flag, which lifecycle/test_user_profile.py checks": "emailVerified",
        "It counts only while the user is created": "loginCodeOnCreate",
    },
    usergroup.KIND.kind: {
        **_LABELS,
        "It is only displayed": "friendlyName notes",
        "Only an application gives a claim its meaning": "customClaims.key customClaims.value",
        "Without it the entry does not resolve, as in oidcclient/test_listing_typos.py": "allowedOIDCClients.namespace",
    },
    api.KIND.kind: {
        **_LABELS,
        "It is only displayed": "name permissions.description permissions.icon",
        "The server keeps its value, which lifecycle/test_api_settings.py checks": "accessTokenSigningAlg",
        "The fake exchanges no tokens. Omitting it removes the client, as in lifecycle/test_api_settings.py": """
            tokenExchange.clientRef tokenExchange.clientName tokenExchange.clientID
        """,
        "The fake issues no API tokens on behalf of a user. Omitting it grants nothing": "cimdAccess permissions.cimdAccess",
    },
    oidcclient.KIND.kind: {
        **_LABELS,
        "It is only displayed": """
            name notes description launchUrl logoUrl darkLogoUrl logo.autoGenerate logo.nameOverride logo.logoUrl
            logo.darkLogoUrl
        """,
        "It is another form of an entry that is judged": """
            federatedIdentities.jwks federatedIdentities.publicKeys.valueFrom allowedUserGroups.namespace
            allowedUserGroups.groupID apiAccess.clientAccess
        """,
        "The fake issues no API tokens on behalf of a user. Omitting it grants nothing": """
            apiAccess.delegatedPermissions apiAccess.delegatedAccess
        """,
        "The fake calls no application": "logoutCallbackUrls backchannelLogoutUrl scim.endpoint scim.tokenSecretRef",
        "Omitting it keeps the server's stricter value, which oidcclient/test_version_3.py checks": """
            deviceCodeEnabled tokenSigningAlg scim.disabled scim.skipGroups
        """,
        "Its default is the stricter value": "scim.skipCertVerify",
        "It is refused": "claimMappingPolicyRef",
        "The test's browser gives its consent, which the default asks for": "skipConsent",
        "Only the passing of time shows it. oidcclient/test_restrictions.py checks it": "refreshTokenDurationMinutes",
        "It decides where and when the client's own secret is stored or replaced": " ".join(
            [
                "secret.enabled secret.name secret.storeClientSecret secret.additionalLabels secret.additionalAnnotations",
                "clientSecretRef clientSecretOverlap clientSecretRotation.enabled clientSecretRotation.interval",
                "clientSecretRotation.window.opens clientSecretRotation.window.closesAfter",
                *(f"secret.keys.{name}" for name in _SECRET_KEYS),
            ]
        ),
    },
}
