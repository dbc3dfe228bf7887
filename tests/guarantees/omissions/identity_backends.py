"""Identity backends and their ExternalKeystone, on a real Keystone with OpenLDAP, Apache and real providers."""

from asyncio import to_thread
from contextlib import ExitStack, asynccontextmanager

import pytest
import yaml
from tests.e2e.access.providers import OIDC, SAML
from tests.e2e.access.sites import State30, StateWithApache30, output_of
from tests.e2e.access.sources import OpenLDAP, backend_manifest
from tests.e2e.sign_on.cloud import PROJECT
from tests.keystone.project.harness import in_hours

from moorage.keystone.types.backend import KIND as BACKEND_KIND
from moorage.keystone.types.external import KIND as EXTERNAL_KIND

from .example import Example

IN_PROJECT = {"name": PROJECT, "domainName": "Default"}


def spec_of(manifest):
    return yaml.safe_load(manifest)["spec"]


class Backend(Example):
    """`access` has each person's roles, and their account's name and ID."""

    kind = BACKEND_KIND
    marks = (pytest.mark.e2e, pytest.mark.acceptance)
    site_class = source_class = None

    def __init__(self, site):
        self.site = site

    @classmethod
    @asynccontextmanager
    async def open(cls, folder):
        with ExitStack() as servers:
            site = await to_thread(servers.enter_context, cls.site_class.open(folder))
            source = await to_thread(servers.enter_context, cls.source_class.serve(site))
            example = cls(site)
            await to_thread(example.attach, source)
            yield example

    def attach(self, source):
        source.manifest = self.manifest(source, self.spec)
        self.site.attach(source)
        self.site.check_working()

    def manifest(self, source, spec):
        return yaml.safe_dump(yaml.safe_load(source.manifest) | {"spec": spec})

    def write(self, spec):
        self.site.write("new", self.manifest(self.site.source, spec))

    async def apply(self, spec):
        self.write(spec)
        if self.site.run("lint --old old new").returncode:
            return False

        await to_thread(self.site.apply, "new")
        return True

    async def restore(self):
        """Putting a lost line back may itself be held, if it makes a rule match more logins."""
        await to_thread(self.site.restore, force=True)

    async def delete(self):
        done = await to_thread(self.site.delete_backend, "old")
        assert done.returncode == 0, output_of(done)

    async def access(self):
        return await to_thread(self.site.access)

    async def data(self):
        return {domain["name"]: domain["id"] for domain in self.site.cloud.admin("GET", "/domains")["domains"]}


class LdapBackend(Backend):
    site_class, source_class = State30, OpenLDAP
    spec = spec_of(OpenLDAP.manifest) | {"roleOwnership": "All"}
    spec["ldap"]["groups"]["idAttribute"] = "cn"
    spec["groups"][1]["roleAssignments"].append({"role": "reader", "domain": True})
    expired = {"role": "reader", "expiresAt": in_hours(-1)}
    spec["groups"][0]["roleAssignments"].append(expired | {"project": dict(IN_PROJECT)})
    spec["groups"][1]["extraRoleAssignments"] = [
        expired | {"system": True},
        {"role": "member", "project": IN_PROJECT, "inherited": True},
        {"role": "manager", "roleDomain": "Default", "project": dict(IN_PROJECT)},
        {"role": "reader", "domainName": "Default"},
        {"role": "reader", "system": True},
    ]

    def attach(self, source):
        self.site.cloud.admin("POST", "/roles", {"role": {"name": "manager", "domain_id": "default"}})
        super().attach(source)


class ManyRules(OIDC):
    roles = {"operator": "manager", "developer": "member", "guest": "", "blocked": None, "left-2020": None}
    further_groups = {"guest": ["auditors"]}
    manifest = backend_manifest(
        "acme",
        OIDC.settings
        + f"""\
    sessionSeconds: 60
  mappingSchemaVersion: "3.0"
  mappings:
    - remote:
        - type: HTTP_OIDC_SUB
        - type: HTTP_OIDC_PREFERRED_USERNAME
        - {{type: HTTP_OIDC_GROUPS, notAnyOf: [blocked, left-.*], regex: true}}
      local:
        - user: {{id: "{{0}}", name: "{{1}}"}}
    - remote:
        - {{type: HTTP_OIDC_GROUPS, anyOneOf: [operator]}}
      local:
        - projects: [{{name: {PROJECT}, domain: {{name: Default}}, roles: [{{name: manager}}]}}]
    - remote:
        - {{type: HTTP_OIDC_GROUPS, anyOneOf: [developer]}}
      local:
        - group: {{name: developers, domain: {{name: acme}}}}
    - remote:
        - {{type: HTTP_OIDC_GROUPS, whitelist: [developers]}}
        - {{type: HTTP_OIDC_GROUPS, anyOneOf: [guest]}}
      local:
        - {{groups: "{{0}}", domain: {{name: acme}}}}
""",
        developers="member",
        auditors="reader",
    )


class OidcBackend(Backend):
    site_class, source_class = StateWithApache30, ManyRules
    spec = spec_of(ManyRules.manifest)
    widens = {"mappings.0": "deleting a rule never waits, so the other rules' users get accounts under other names"}


class Blacklist(SAML):
    roles = {"developers": "member", "auditors": ""}
    manifest = backend_manifest(
        "corp",
        SAML.settings
        + """\
    sessionSeconds: 60
  mappings:
    - remote:
        - type: HTTP_MELLON_SUBJECT
        - type: HTTP_MELLON_USERNAME
        - {type: HTTP_MELLON_GROUPS, blacklist: [auditors, guests]}
      local:
        - user: {id: "{0}", name: "{1}"}
        - {groups: "{2}", domain: {name: corp}}
""",
        developers="member",
        auditors="reader",
    )


class SamlBackend(Backend):
    site_class, source_class = StateWithApache30, Blacklist
    spec = spec_of(Blacklist.manifest)


class ExistingCloud(Backend):
    """The backend stays as it is, while the ExternalKeystone loses its lines."""

    kind = EXTERNAL_KIND
    site_class, source_class = State30, OpenLDAP
    spec = {
        "authURL": "$url",
        "adminCredential": {"passwordSecretRef": {"name": "unused"}},
        "domainConfig": "API",
        "ldapCAFile": "/etc/keystone/ldap-ca.pem",
        "publicEndpoint": "$url",
        "authMethods": ["password", "token"],
    }

    def manifest(self, source, spec):
        return source.manifest

    def write(self, spec):
        super().write(spec)

        file = self.site.folder / "new/others.yaml"
        *secrets, keystone = yaml.safe_load_all(file.read_text())
        file.write_text(yaml.safe_dump_all([*secrets, keystone | {"spec": spec}]).replace("$url", self.site.url))

    async def delete(self):
        done = await to_thread(self.site.delete, "old")
        assert done.returncode == 0, output_of(done)


EXAMPLES = (LdapBackend, OidcBackend, SamlBackend, ExistingCloud)
UNJUDGED = {
    "KeystoneIdentityBackend": {
        "the default is the narrower value, or keeps more data": """
            domain.deletionPolicy ldap.readOnly onDelete oidc.pkceMethod oidc.valueDelimiter oidc.emptyUserID
            saml.valueDelimiter saml.emptyUserID mappings.local.user.type mappings.local.projectsJSON
            mappings.local.groupIds saml.forwardAttributes
        """,
        "it is immutable, so its omission is refused": "domain.mode",
        "it is part of each login's address, so no login reaches the changed one; such an edit is held": """
            oidc.protocolID oidc.identityProviderName saml.protocolID saml.identityProviderName
        """,
        "no decision about access reads it": """
            domain.description groups.description mappings.local.user.email ldap.pool.enabled ldap.pool.size
            oidc.responseType oidc.sessionType oidc.stateInputHeaders oidc.oauth2JWT.useIDToken
        """,
        "it only locates the provider, whose issuer or entity ID is required and compared at each login": """
            oidc.providerMetadataURL oidc.endpoints.authorizationEndpoint oidc.endpoints.tokenEndpoint
            oidc.endpoints.jwksURI oidc.endpoints.userinfoEndpoint oidc.endpoints.endSessionEndpoint
            oidc.endpoints.introspectionEndpoint oidc.remoteIDAttribute saml.remoteIDAttribute saml.idpMetadata.inline
            saml.idpMetadata.url saml.idpMetadata.caBundleSecretRef
        """,
        "it needs a bearer token, and without it fewer tokens are accepted": """
            oidc.oauth2Introspection.enabled oidc.oauth2Introspection.tlsVerify oidc.oauth2Introspection.subjectClaim
            oidc.oauth2Introspection.audiences oidc.oauth2Introspection.clientIDs
            oidc.oauth2Introspection.allowMissingClaims oidc.oauth2JWT.enabled oidc.oauth2JWT.audiences
            oidc.oauth2JWT.clientIDs oidc.oauth2JWT.allowMissingClaims
        """,
        "only a token that is minutes old could tell; the loss of a shorter limit is held": """
            oidc.oauth2Introspection.maxTokenAgeSeconds oidc.oauth2JWT.maxTokenAgeSeconds
        """,
        "it needs a directory that requires TLS; see tests/e2e/access/test_required_fields.py": """
            ldap.tls.caBundleSecretRef
        """,
        "it names an object by an ID that only the running cloud knows, in place of a name that is judged": """
            mappings.local.group.id mappings.local.group.domain.id mappings.local.projects.domain.id
            mappings.local.domain.id mappings.local.user.domain.id
        """,
        "it defaults to the backend's own domain, and another one needs a second domain with users": """
            mappings.local.user.domain.name
        """,
    },
    "ExternalKeystone": {
        "without it, projects give fewer roles; see test_allowed_roles.py": "projects.allowedRoles",
        "without it, fewer projects are created; see test_hierarchy.py": """
            projects.allowedParents.name projects.allowedParents.domainName
        """,
        "without it, no limit is raised; see test_quota_classes.py": "projects.quotaClasses",
        "it only affects Moorage's own connection or login, which fails without it": """
            allowCleartext caBundleSecretRef adminCredential.applicationCredentialSecretRef adminCredential.userName
            adminCredential.domainName adminCredential.projectName adminCredential.projectDomainName
            adminCredential.systemScope
        """,
        "it needs a cloud that kolla-ansible deploys; see tests/kolla": "deployedBy",
    },
}
