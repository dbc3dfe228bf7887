"""The edits that each subject holds back. Each entry lists edits in order, of which the last is held."""

from tests.guarantees import cinder, delegation, keystone, pocketid
from tests.keystone.external.stub_cloud import BRANCH_USER

LEAVERS = f"(&(!(uid=mallory))(!(uid={BRANCH_USER})))"
DIRECTORY = {
    "lost-filter": (
        {"extraOptions": {"query_scope": "sub"}, "ldap.users.filter": LEAVERS},
        {"ldap.users.filter": None},
    ),
    "new-ids": ({"ldap.users.idAttribute": "mail", "ldap.users.filter": "(objectClass=*)"},),
}
RULES = {"lost-condition": ({"mappings.0.remote.1": None},)}
OIDC = RULES | {"wrong-endpoint": ({"oidc.endpoints.tokenEndpoint": "https://idp.acme.test/corp/tokenx"},)}
SAML = RULES | {"new-provider": ({"saml.idpEntityID": "https://other.acme.test/saml"},)}

HOLDS = {
    keystone.Ldap: DIRECTORY,
    keystone.ExternalLdapApi: DIRECTORY,
    keystone.ExternalLdapFiles: DIRECTORY,
    keystone.Oidc: OIDC,
    keystone.ExternalOidc: OIDC,
    keystone.Saml: SAML,
    keystone.ExternalSaml: RULES,
    keystone.Keystone: {"lost-policy": ({"policyOverrides": None},)},
    keystone.KeystoneOnDatabaseServer: {"missing-secret": ({"database.secretRef.name": "missing"},)},
    cinder.Cinder: {"lost-policy": ({"policyOverrides.rules": None},)},
    cinder.Backend: {"lost-reserve": ({"extraOptions": {"reserved_percentage": "20"}}, {"extraOptions": None})},
    pocketid.DeployedInstance: {"lost-retention": ({"auditLogRetentionDays": 365}, {"auditLogRetentionDays": None})},
    delegation.Service: {"lost-ceiling": ({"maxRoles": None},)},
}
WITHOUT_HOLD = {
    "KeystoneProject": "its holds are compared with Keystone and the services, and not with a record",
    "ExternalKeystone": "it holds no edit",
    "CinderBackupBackend": "its Cinder holds its edits",
    "PocketIDOIDCClient": "it holds no edit",
    "PocketIDUser": "it holds no edit",
    "PocketIDUserGroup": "it holds no edit",
    "PocketIDAPI": "it holds no edit",
}
"""These kinds lose their records after a removal of access alone."""
