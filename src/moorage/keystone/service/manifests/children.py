"""Build the manifests of a Keystone's children, except for the content-hashed bundles."""

from typing import Final, Literal

from moorage.core.meta import JsonObject
from moorage.keystone.delivery.apache.sp_metadata import SpMetadata
from moorage.keystone.key_pair import CERTIFICATE, KEY, Pair
from moorage.keystone.types.service import PROFILE, Keystone
from moorage.openstack.database.connection import database_identity
from moorage.openstack.workloads import jobs
from moorage.openstack.workloads import manifests as workloads

from . import federated_pods
from . import templates as pods
from .sqlite_lock import with_write_lock

BASE_LABEL: Final = "cobaltcore.c5c3.io/config-base"


def key_pair(keystone: Keystone, suffix: str, pair: Pair) -> JsonObject:
    data = {CERTIFICATE: pair.certificate.decode(), KEY: pair.key.decode()}
    return {**keystone.instance.secret(suffix, data), "type": "kubernetes.io/tls"}


def sp_metadata(keystone: Keystone, found: SpMetadata) -> JsonObject:
    """Build the Secret with the metadata to register at the identity provider."""
    return keystone.instance.secret(
        "saml-sp-metadata", {"sp-metadata.xml": found.document.decode(), "entityID": found.entity_id}
    )


def deployment(keystone: Keystone, template: JsonObject) -> JsonObject:
    if keystone.spec.database.embedded is not None:
        template = with_write_lock(template)
    return workloads.deployment(keystone.instance, template, keystone.spec.replicas, keystone.spec.pods.strategy)


def disruption_budget(keystone: Keystone) -> JsonObject:
    spec = keystone.spec
    return workloads.disruption_budget(keystone.instance, spec.replica_range[0], spec.pod_disruption_budget)


def saml_deployment(keystone: Keystone, template: JsonObject) -> JsonObject:
    """Build the SAML Deployment, which has one replica and the Recreate strategy.

    Two SAML pods must never run at once, because each knows only its own sessions (ADR 0012).
    """
    return workloads.deployment(keystone.instance, template, 1, {"type": "Recreate"}, component=federated_pods.SAML)


def saml_service(keystone: Keystone) -> JsonObject:
    return workloads.service(keystone.instance, component=federated_pods.SAML, port=federated_pods.PORT)


def db_sync(keystone: Keystone, config: str) -> JsonObject:
    options = (keystone.spec.extra_config or {}).get("database", {})
    return jobs.db_sync(keystone.instance, options, pods.job_template(keystone, config, PROFILE.db_sync))


def db_phase(keystone: Keystone, config: str, phase: Literal["expand", "contract"]) -> JsonObject:
    """Build one half of `db_sync`, which has the same inputs as the whole."""
    options = (keystone.spec.extra_config or {}).get("database", {})
    template = pods.job_template(keystone, config, [*PROFILE.db_sync, f"--{phase}"])
    return jobs.db_sync(keystone.instance, options, template, f"db-{phase}")


def credential_migrate(keystone: Keystone, config: str, version: str) -> JsonObject:
    """Build the Job that re-encrypts stored credentials with the primary key of repository `version`."""
    template = pods.job_template(keystone, config, ["credential_migrate"])
    return jobs.job(keystone.instance, "credential-migrate", ["migrate", version], template)


def bootstrap(keystone: Keystone, config: str, version: str) -> JsonObject:
    """Build the idempotent Job that creates the administrator, region and endpoints.

    Args:
        version: the password Secret's version. It reruns the Job on a change without exposing a password hash.
    """
    settings = keystone.spec.bootstrap
    argv = [
        "bootstrap",
        f"--bootstrap-username={settings.admin_user}",
        f"--bootstrap-region-id={settings.region}",
        *(f"--bootstrap-{interface}-url={url}" for interface, url in keystone.catalog_endpoints.items()),
    ]
    ref = {"name": f"{keystone.metadata.name}-bootstrap", "key": "password"}
    env = [{"name": "OS_BOOTSTRAP_PASSWORD", "valueFrom": {"secretKeyRef": ref}}]
    template = pods.job_template(keystone, config, argv, env)
    return jobs.job(
        keystone.instance, "bootstrap", [argv, version, database_identity(keystone.spec.database)], template
    )


def trust_flush(keystone: Keystone, config: str) -> JsonObject | None:
    """Build the CronJob that removes expired trusts, if one is declared."""
    desired = keystone.spec.trust_flush
    if desired is None:
        return None
    template = pods.job_template(keystone, config, ["trust_flush", *(desired.args or ())])
    return jobs.cron_job(keystone.instance, "trust-flush", desired.schedule, template, suspend=desired.suspend)
