"""The Keystone resource. The API server enforces its bounds and CEL rules even without the webhook."""

from __future__ import annotations

from typing import ClassVar, Final

from moorage.keystone import addresses
from moorage.schema.kind import Kind
from moorage.schema.model import Model, Resource, StoredCondition, conditions_field, field
from moorage.schema.rule import Column, Rule

from . import service_access, service_settings

GROUP: Final = "keystone.openstack.c5c3.io"
VERSION: Final = "v1alpha1"
MOST_SKIPPED: Final = 200
LONGEST_CAUSE: Final = 1024
"""Limits on `status.skippedBackends`, which keep the status small enough to store."""

_ONE_REPLICA = (
    "!has(self.database.embedded) || !has(self.deployment) || !has(self.deployment.replicas)"
    " || self.deployment.replicas == 1"
)
_SAME_CLUSTER = (
    "has(self.targetClusterRef) == has(oldSelf.targetClusterRef)"
    " && (!has(self.targetClusterRef) || self.targetClusterRef.name == oldSelf.targetClusterRef.name)"
)


class KeystoneSpec(Model):
    """Desired state of the Keystone."""

    image: service_settings.Image = field(doc="Image of Keystone.")
    database: service_settings.Database = field(doc="Where Keystone keeps its data.")
    cache: service_settings.Cache | None = field(
        None, doc="The shared cache; without it nothing is kept from one request to the next."
    )
    deployment: service_settings.Deployment | None = field(None, doc="How the API pods run.")
    fernet: service_settings.KeyRepository = field(service_settings.KeyRepository(), doc="Keys of the tokens.")
    credential_keys: service_settings.KeyRepository = field(
        service_settings.KeyRepository(), doc="Keys of stored credentials."
    )
    bootstrap: service_settings.Bootstrap = field(doc="The first administrator, region and endpoints.")
    federation: service_access.Federation | None = field(None, doc="What federation backends need.")
    gateway: service_access.Gateway | None = field(None, doc="An HTTPRoute. Not supported by this release.")
    network_policy: service_access.NetworkPolicy | None = field(None, doc="A NetworkPolicy around the pods.")
    autoscaling: service_access.Autoscaling | None = field(None, doc="Not supported by this release.")
    uwsgi: service_settings.Uwsgi = field(service_settings.Uwsgi(), doc="The uWSGI server.")
    logging: service_settings.Logging = field(service_settings.Logging(), doc="What Keystone logs.")
    extra_config: dict[str, dict[str, str]] | None = field(
        None, doc="Options of keystone.conf by section; they win over everything the operator sets.", max_properties=64
    )
    plugins: tuple[service_settings.Plugin, ...] | None = field(None, doc="Plugins of the image.", max_items=32)
    middleware: tuple[service_settings.Middleware, ...] | None = field(None, doc="WSGI filters.", max_items=32)
    policy_overrides: service_settings.PolicyOverrides | None = field(
        None, doc="Rules that override Keystone's policy."
    )
    password_rotation: service_settings.PasswordRotation | None = field(None, doc="Not supported by this release.")
    trust_flush: service_settings.TrustFlush | None = field(
        None, doc="Removal of expired trusts; the webhook fills it in."
    )
    secret_store_ref: service_settings.SecretStoreRef | None = field(None, doc="Not supported by this release.")
    target_cluster_ref: service_settings.NameRef | None = field(None, doc="Not supported by this release.")
    rules: ClassVar[tuple[Rule, ...]] = (
        Rule(_ONE_REPLICA, "an embedded database needs exactly one replica", field_path=".deployment"),
        Rule(
            "!has(self.database.embedded) || !has(self.autoscaling)",
            "an embedded database cannot be scaled",
            field_path=".autoscaling",
        ),
        Rule(_SAME_CLUSTER, "targetClusterRef is immutable"),
    )

    @property
    def pods(self) -> service_settings.Deployment:
        """The deployment block, or its defaults."""
        return self.deployment or service_settings.Deployment()

    @property
    def replicas(self) -> int:
        return self.pods.replicas or (1 if self.database.embedded is not None else 3)


class SkippedBackend(Model):
    """An identity backend that is skipped until it or a conflicting backend is fixed."""

    name: str = field(doc="Name of the KeystoneIdentityBackend.")
    observed_generation: int = field(doc="Its metadata.generation that was looked at.", format="int64")
    message: str = field(doc="Why it is left out.", max_length=LONGEST_CAUSE)


class KeystoneStatus(Model):
    """Observed state of the Keystone."""

    conditions: tuple[StoredCondition, ...] = conditions_field()
    observed_generation: int | None = field(None, doc="metadata.generation of the last pass.", format="int64")
    endpoint: str | None = field(None, doc="URL of the Identity API.")
    installed_release: str | None = field(None, doc="Release that serves.")
    target_release: str | None = field(None, doc="Release that is being rolled out.")
    upgrade_phase: str | None = field(None, doc="Phase of an upgrade; RollingUpdate while pods are replaced.")
    skipped_backends: tuple[SkippedBackend, ...] = field(
        (),
        doc="Identity backends that are left out for a fault; not those that only wait.",
        max_items=MOST_SKIPPED,
        default_in_schema=False,
    )


class Keystone(Resource):
    """An OpenStack Identity service: database schema, keys, configuration, API pods, administrator."""

    spec: KeystoneSpec
    status: KeystoneStatus = field(KeystoneStatus(), doc="What is.", default_in_schema=False)

    @property
    def internal_endpoint(self) -> str:
        return addresses.internal_endpoint(self.metadata.name, self.metadata.namespace)

    @property
    def public_endpoint(self) -> str:
        return self.spec.bootstrap.public_endpoint or self.internal_endpoint

    @property
    def public_base(self) -> str:
        """The public endpoint without `/v3`, from which redirect URIs and the entityID are built."""
        return self.public_endpoint.rstrip("/").removesuffix("/v3").rstrip("/")


KIND: Final = Kind(
    group=GROUP,
    version=VERSION,
    kind="Keystone",
    plural="keystones",
    model=Keystone,
    doc="An OpenStack Identity service: database schema, keys, configuration, API pods, administrator.",
    columns=(
        Column("Ready", "string", ".status.conditions[?(@.type=='Ready')].status"),
        Column("Endpoint", "string", ".status.endpoint"),
        Column("Release", "string", ".status.installedRelease"),
        Column("Age", "date", ".metadata.creationTimestamp"),
    ),
    categories=("moorage",),
)
