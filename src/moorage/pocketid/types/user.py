"""The PocketIDUser resource. Login links and tokens go into Secrets, never the status."""

from typing import Annotated, Any, Final, Literal

from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, field
from moorage.schema.rule import Column, Rule
from moorage.schema.status import HEALTH_COLUMN

from .references import (
    AGE_COLUMN,
    CATEGORIES,
    DATA_KEY,
    GROUP,
    READY_COLUMN,
    REASON_COLUMN,
    VERSION,
    BoundStatus,
    Claim,
    LabelSelector,
    SecretKey,
    SecretName,
    managed_claims_field,
    object_name,
    restriction_field,
    selector_field,
    stated_defaults_field,
)

FINALIZER: Final = f"{GROUP}/user-finalizer"
ADOPT: Final = f"{GROUP}/adopt-user"
"""Annotation; "true" lets the resource take over an existing user with its username or email address."""
ADMIN_ACCESS: Final = "admin-access:write"
"""The scope that decides who is an administrator. A session from a login code cannot give it to a key."""
DATA_SUFFIX: Final = "-user-data"
UUID: Final = r"^[0-9a-f]{8}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{4}-[0-9a-f]{12}$"


class SecretValue(Model):
    """A key of a Secret in the same namespace, given either directly or under secretKeyRef."""

    rules = (
        Rule(
            "has(self.secretKeyRef) ? !has(self.name) && !has(self.key) && !has(self.optional) :"
            " has(self.name) && has(self.key)",
            "set either name and key, or secretKeyRef",
        ),
    )

    secret_key_ref: SecretKey | None = field(None, doc="The key of a Secret in the same namespace.")
    name: str | None = object_name("Name of the Secret.", default=(None,))
    key: str | None = field(None, doc="Key in its data.", min_length=1, max_length=253, pattern=DATA_KEY)
    optional: bool | None = field(None, doc="Whether the Secret or the key may be missing.")

    @property
    def ref(self) -> SecretKey:
        return self.secret_key_ref or SecretKey(name=self.name or "", key=self.key or "", optional=self.optional)


class Value(Model):
    """A value, inline or in a Secret; exactly one of the two."""

    rules = (Rule("has(self.value) != has(self.valueFrom)", "exactly one of value and valueFrom must be set"),)

    value: str | None = field(None, doc="The value itself.", min_length=1, max_length=1024)
    value_from: SecretValue | None = field(None, doc="Where the value is kept.")


def _value(doc: str) -> Any:
    return field(None, doc=doc)


_SCOPE: Final[Any] = field(
    doc="A scope, such as account:read.",
    min_length=1,
    max_length=128,
    rules=(Rule(f"self != '{ADMIN_ACCESS}'", "needs a passkey; create this key on Pocket-ID's own page"),),
)


class ApiKey(Model):
    """A Pocket-ID API key, whose token is stored in a Secret."""

    name: str = field(doc="Name of the key.", min_length=3, max_length=50)
    description: str | None = field(
        None,
        doc="Purpose of the key. Pocket-ID receives the first 200 characters, followed by an ownership marker.",
        max_length=255,
    )
    expires_at: str | None = field(None, doc="When the key expires.", format="date-time")
    scopes: tuple[Annotated[str, _SCOPE], ...] | None = field(
        None,
        doc="What the key may do. A change keeps the token. If omitted, a key keeps its scopes, and a new one gets all"
        f" of its user's rights except {ADMIN_ACCESS}. Needs Pocket-ID 3.",
        min_items=1,
        max_items=64,
        list_type="set",
    )
    secret_ref: SecretKey | None = field(
        None,
        doc="Secret and key that hold the token; default: `<name of the resource>-<name of the key>-key`, key `token`."
        " If a Secret of your own already holds a token there, it is left alone and no key is created.",
    )


class Spec(Model):
    """One user."""

    rules = (
        Rule(
            "has(self.userID) == has(oldSelf.userID) && (!has(self.userID) || self.userID == oldSelf.userID)",
            "userID is immutable: it cannot be added, removed or changed; delete and recreate the resource instead",
            field_path=".userID",
        ),
    )

    user_id: str | None = field(
        None,
        alias="userID",
        doc="User ID in Pocket-ID, a lowercase UUID; generated if unset. It adopts an existing user. Immutable.",
        max_length=36,
        pattern=UUID,
    )
    username: Value | None = _value("Name that the user logs in with; default: the name of the resource.")
    first_name: Value | None = _value("First name.")
    last_name: Value | None = _value("Last name.")
    email: Value | None = _value("Email address; `<username>@placeholder.local` when there is none.")
    email_verified: bool | None = field(
        None,
        doc="Whether the declared email address counts as verified. Only a trusted namespace may set true. If omitted,"
        " a new address follows the server's setting emailsVerified.",
    )
    display_name: Value | None = _value("Display name; default: first and last name.")
    user_info_secret_ref: SecretName | None = field(
        None,
        doc="Secret whose keys username, firstName, lastName, email and displayName supply the fields that are"
        " unset here.",
    )
    admin: bool = field(False, doc="Whether the user administers Pocket-ID.")
    disabled: bool = restriction_field(False, "Whether the user may not log in.")
    locale: str | None = field(None, doc="Language, such as en or de.", min_length=2, max_length=35)
    login_code_on_create: bool = field(
        True, doc="Whether a user whom Moorage creates gets a login link in their Secret.", default_in_schema=False
    )
    custom_claims: tuple[Claim, ...] | None = field(
        None,
        doc="Complete list of custom claims for the user's tokens. If omitted, claims that were set in Pocket-ID"
        " stay, and those that were declared here are removed.",
        max_items=128,
        list_type="map",
        list_map_keys=("key",),
    )
    api_keys: tuple[ApiKey, ...] | None = field(
        None,
        doc="Pocket-ID API keys for the user.",
        max_items=32,
        list_type="map",
        list_map_keys=("name",),
    )
    instance_selector: LabelSelector | None = selector_field()
    deletion_policy: Literal["Delete", "Retain", "Orphan"] = field(
        "Retain",
        doc="What happens to the user when this resource is deleted. Retain disables a user whom Moorage created, until"
        " the resource returns, and only releases an adopted one. Orphan leaves the user able to log in. Delete"
        " deletes the user and their passkeys.",
    )


class ApiKeyStatus(Model):
    """An existing API key."""

    name: str = field(doc="Name of the key.")
    id: str | None = field(None, doc="ID in Pocket-ID.")
    created_at: str | None = field(None, doc="When it was created.", format="date-time")
    expires_at: str | None = field(None, doc="When it expires.", format="date-time")
    last_used_at: str | None = field(None, doc="When it was last used.", format="date-time")
    secret_name: str | None = field(None, doc="Secret that holds its token.")
    secret_key: str | None = field(None, doc="Key in the data of that Secret.")


class Status(BoundStatus):
    """Observed state, written only by the controller."""

    user_id: str | None = field(None, alias="userID", doc="ID in Pocket-ID.")
    created_user_id: str | None = field(
        None, alias="createdUserID", doc="ID of the user that Moorage created for this resource. Any other is adopted."
    )
    stated_defaults: tuple[str, ...] | None = stated_defaults_field()
    username: str | None = field(None, doc="Name that the user logs in with.")
    is_admin: bool | None = field(None, doc="Whether the user administers Pocket-ID.")
    disabled: bool | None = field(None, doc="Whether the user may not log in.")
    locale: str | None = field(None, doc="Language.")
    email_verified: bool | None = field(None, doc="Whether the email address was verified.")
    ldap_id: str | None = field(
        None,
        alias="ldapID",
        doc="ID in the directory, while LDAP is enabled. Only the claims and locale of such a user are written.",
    )
    custom_claims: tuple[Claim, ...] | None = field(
        None, doc="Claims in Pocket-ID.", list_type="map", list_map_keys=("key",)
    )
    managed_claim_keys: tuple[str, ...] | None = managed_claims_field()
    user_info_secret_name: str | None = field(None, doc="Secret with the user's profile and initial login link.")
    one_time_login_expires_at: str | None = field(
        None, doc="When the login link in that Secret expires.", format="date-time"
    )
    one_time_login_token: str | None = field(
        None, doc="Login code that pocket-id-operator left here; removed when it expires. New codes go into the Secret."
    )
    one_time_login_url: str | None = field(None, alias="oneTimeLoginURL", doc="Login link with that code.")
    api_keys: tuple[ApiKeyStatus, ...] | None = field(
        None, doc="The user's API keys.", list_type="map", list_map_keys=("name",)
    )
    managed_api_key_ids: tuple[str, ...] | None = field(
        None,
        alias="managedAPIKeyIDs",
        doc="IDs of the keys that this resource created and has not deleted, whether or not a Secret holds them.",
    )
    pending_api_key_mark: str | None = field(
        None,
        alias="pendingAPIKeyMark",
        doc="Description suffix of keys being created. It identifies a key whose create response was lost.",
    )


class PocketIDUser(Resource):
    """One user in Pocket-ID."""

    spec: Spec = field(Spec(), doc="Desired state.")
    status: Status = field(Status(), doc="Observed state.", default_in_schema=False)


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="PocketIDUser",
    plural="pocketidusers",
    model=PocketIDUser,
    doc="PocketIDUser is a user in Pocket-ID, with an initial login link and API keys.",
    short_names=("piduser",),
    categories=CATEGORIES,
    columns=(READY_COLUMN, Column("User ID", "string", ".status.userID"), REASON_COLUMN, HEALTH_COLUMN, AGE_COLUMN),
)


def token_location(user: PocketIDUser, key: ApiKey) -> tuple[str, str]:
    """Return the Secret name and data key."""
    if key.secret_ref:
        return (key.secret_ref.name, key.secret_ref.key)
    return (f"{user.metadata.name}-{key.name}-key", "token")
