"""Client spec fields for groups, API access, federated identities, SCIM and logos."""

from typing import Annotated, Any

from moorage.schema.model import Model, field
from moorage.schema.rule import Rule

from .references import (
    PERMISSION_KEY,
    SUBDOMAIN,
    ConfigMapKey,
    ObjectName,
    SecretKey,
    namespace_name,
    restriction_field,
)

PERMISSION: Any = field(doc="Key of a permission.", min_length=1, max_length=255, pattern=PERMISSION_KEY)


class PublicKeySource(Model):
    """Source of a JWK or JWKS document, read on every reconcile. Set exactly one field."""

    rules = (
        Rule(
            "has(self.configMapKeyRef) != has(self.secretKeyRef)",
            "exactly one of configMapKeyRef and secretKeyRef must be set",
        ),
    )

    config_map_key_ref: ConfigMapKey | None = field(None, doc="Key of a ConfigMap in the same namespace.")
    secret_key_ref: SecretKey | None = field(None, doc="Key of a Secret in the same namespace.")


class PublicKey(Model):
    """A public key, inline or kept elsewhere; private and symmetric keys are refused."""

    rules = (Rule("has(self.value) != has(self.valueFrom)", "exactly one of value and valueFrom must be set"),)

    value: dict[str, Any] | None = field(None, doc="One JWK.")
    value_from: PublicKeySource | None = field(None, doc="Where a JWK or a JWKS document is kept.")


class FederatedIdentity(Model):
    """A workload that authenticates as this client with a JWT of another issuer."""

    rules = (
        Rule(
            "!has(self.jwks) || !has(self.publicKeys) || self.publicKeys.size() == 0",
            "jwks and publicKeys are mutually exclusive",
        ),
    )

    issuer: str = field(
        doc="Issuer of the assertion.", min_length=1, max_length=2048, example="https://cluster.example.org"
    )
    subject: str | None = field(None, doc="Subject of the assertion; default: the client ID.", max_length=2048)
    audience: str | None = field(
        None, doc="Audience of the assertion; default: the issuer of Pocket-ID.", max_length=2048
    )
    jwks: str | None = field(
        None, doc="Address of the issuer's keys; default: `<issuer>/.well-known/jwks.json`.", max_length=2048
    )
    public_keys: tuple[PublicKey, ...] | None = field(
        None, doc="Keys of the issuer, in place of an address.", max_items=64, list_type="atomic"
    )
    replay_protection: bool = restriction_field(False, "Whether an assertion needs a `jti` and may be used once.")


class GroupRef(Model):
    """A group whose members may use the client; named in exactly one of three ways."""

    rules = (
        Rule(
            "[has(self.name), has(self.groupName), has(self.groupID)].filter(x, x).size() == 1",
            "exactly one of name, groupName and groupID must be set",
        ),
        Rule(
            "!has(self.__namespace__) || has(self.name)",
            "namespace may only be set together with name",
            field_path=".namespace",
        ),
    )

    name: str | None = field(None, doc="Name of a PocketIDUserGroup.", min_length=1, max_length=253, pattern=SUBDOMAIN)
    namespace: str | None = namespace_name("Namespace of the PocketIDUserGroup; default: that of the resource.")
    group_name: str | None = field(None, doc="Exact name of a group in Pocket-ID.", min_length=2, max_length=255)
    group_id: str | None = field(None, alias="groupID", doc="ID of a group in Pocket-ID.", min_length=1, max_length=64)


class ApiAccess(Model):
    """The client's access to one API."""

    rules = (
        Rule(
            "!has(self.delegatedAccess) || self.delegatedAccess || !has(self.delegatedPermissions)"
            " || self.delegatedPermissions.size() == 0",
            "delegatedPermissions cannot be listed while delegatedAccess is false",
        ),
        Rule(
            "!has(self.clientAccess) || self.clientAccess || !has(self.clientPermissions) ||"
            " self.clientPermissions.size() == 0",
            "clientPermissions cannot be listed while clientAccess is false",
        ),
    )

    api_ref: ObjectName = field(doc="The PocketIDAPI.")
    delegated_permissions: tuple[Annotated[str, PERMISSION], ...] | None = field(
        None, doc="Permissions that the client may request on behalf of a user.", max_items=100, list_type="atomic"
    )
    client_permissions: tuple[Annotated[str, PERMISSION], ...] | None = field(
        None,
        doc="Permissions for the client credentials flow. Confidential clients only.",
        max_items=100,
        list_type="atomic",
    )
    delegated_access: bool | None = field(
        None, doc="Whether users may delegate at all; default: whether delegatedPermissions lists any."
    )
    client_access: bool | None = field(
        None,
        doc="Whether the client credentials flow is allowed; default: whether clientPermissions lists any."
        " Confidential clients only.",
    )

    @property
    def delegates(self) -> bool:
        return bool(self.delegated_permissions) if self.delegated_access is None else self.delegated_access

    @property
    def uses_client_credentials(self) -> bool:
        return bool(self.client_permissions) if self.client_access is None else self.client_access


class Scim(Model):
    """A SCIM service to provision users and groups to."""

    endpoint: str = field(doc="Address of the SCIM service.", min_length=1, max_length=2048)
    token_secret_ref: SecretKey | None = field(
        None, doc="Key of a Secret with the bearer token; without it no Authorization header is sent."
    )
    disabled: bool | None = field(
        None, doc="Stops the provisioning; true needs Pocket-ID 3.0. If omitted, a disabled provider stays so."
    )
    skip_groups: bool | None = field(
        None, doc="Provisions only users; true needs Pocket-ID 3.2. If omitted, groups that are left out stay so."
    )
    skip_cert_verify: bool = field(
        False, doc="Skips the check of the service's certificate; true needs Pocket-ID 3.0.", default_in_schema=False
    )


class Logo(Model):
    """Logo URL templates. `{{name}}` is replaced with the icon name."""

    auto_generate: bool | None = field(
        None, doc="Whether to use the operator's default URL templates; default: the operator's AUTOGENERATE_LOGOS."
    )
    name_override: str | None = field(
        None, doc="Value substituted for `{{name}}`; default: the name of the resource.", min_length=1, max_length=253
    )
    logo_url: str | None = field(None, doc="Template of the light logo's URL.", max_length=2048)
    dark_logo_url: str | None = field(None, doc="Template of the dark logo's URL.", max_length=2048)
