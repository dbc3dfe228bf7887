"""Build the manifests of a Cinder's API, scheduler and Jobs."""

import json
from typing import Final

from moorage.cinder.service.config import delegation
from moorage.cinder.service.config.conf import broker_ca_file
from moorage.cinder.types.service import PROFILE, Cinder, PasswordRef
from moorage.cinder.workload import pods
from moorage.cinder.workload.baseline import Baseline
from moorage.cinder.workload.monitor import scheduler_monitor
from moorage.cinder.workload.names import SCHEDULER
from moorage.core.meta import JsonObject
from moorage.openstack.database.connection import database_identity
from moorage.openstack.workloads import jobs
from moorage.openstack.workloads import manifests as workloads
from moorage.openstack.workloads.pods import API, api_container

DB_SYNC: Final = "db-sync"
DB_MIGRATE: Final = "db-migrate"
DB_PURGE: Final = "db-purge"
BOOTSTRAP: Final = "bootstrap"
DEFAULT_REGION: Final = "RegionOne"


def api(cinder: Cinder, baseline: Baseline) -> JsonObject:
    instance = cinder.instance
    settings = pods.with_defaults(cinder.spec.api.deployment)
    container = api_container(instance, settings, cinder.spec.api.uwsgi, pods.credentials_env(instance))
    container["command"] += ["--pythonpath", pods.SCRIPTS_DIR]
    template = pods.service_template(instance, baseline, settings, API, container)
    if cinder.spec.delegation:
        delegation.add_filter(template)

    return pods.deployment(instance, baseline, template, API, cinder.spec.replicas, settings.strategy)


def disruption_budget(cinder: Cinder) -> JsonObject:
    return workloads.disruption_budget(cinder.instance, cinder.spec.min_replicas, cinder.spec.pod_disruption_budget)


def scheduler(cinder: Cinder, baseline: Baseline) -> JsonObject:
    instance = cinder.instance
    settings = pods.with_defaults(cinder.spec.scheduler.deployment)
    container = pods.rpc_container(instance, baseline, settings, "cinder-scheduler")
    container["command"][:1] = pods.script("run_scheduler.py")
    template = pods.service_template(instance, baseline, settings, SCHEDULER, container)
    files = filter(None, [pods.CONFIG_FILE, broker_ca_file(cinder.spec.messaging)])
    pods.add_check(template, "broker", pods.script("check_broker.py", *files))
    if cinder.spec.delegation:
        delegation.add_check(template)  # the scheduler is replaced first, so an unfit image reaches no other service

    monitor = scheduler_monitor(instance, baseline)
    if (resources := cinder.spec.volume.sidecar_resources) is not None:
        monitor["resources"] = resources.to_wire()
    template["spec"]["initContainers"].append(monitor)

    return pods.deployment(instance, baseline, template, SCHEDULER, settings.replicas or 1, settings.strategy)


def db_sync(cinder: Cinder, baseline: Baseline) -> JsonObject:
    options = (cinder.spec.extra_config or {}).get("database", {})
    return jobs.db_sync(cinder.instance, options, pods.manage_template(cinder, baseline, PROFILE.db_sync))


def db_migrate(cinder: Cinder, baseline: Baseline) -> JsonObject:
    """Build the last step of an upgrade: unpin the RPC versions of stopped services, then migrate the data."""
    template = pods.manage_template(cinder, baseline, ["db", "online_data_migrations"])
    bump = pods.manage_template(cinder, baseline, [*PROFILE.db_sync, "--bump-versions"])["spec"]["containers"][0]
    template["spec"]["initContainers"].append({**bump, "name": "bump-versions"})
    return jobs.job(cinder.instance, DB_MIGRATE, migration_inputs(cinder), template)


def migration_inputs(cinder: Cinder) -> list[object]:
    return [cinder.spec.open_stack_release, cinder.spec.image.reference, database_identity(cinder.spec.database)]


def db_purge(cinder: Cinder, baseline: Baseline) -> JsonObject:
    purge = cinder.spec.db_purge
    template = pods.manage_template(cinder, baseline, ["db", "purge", str(purge.retention_days)])
    pods.add_check(template, "keep-services", pods.script("keep_services.py"))
    manifest = jobs.cron_job(cinder.instance, DB_PURGE, purge.schedule, template, suspend=purge.suspend)
    manifest["spec"]["jobTemplate"]["spec"]["activeDeadlineSeconds"] = 3600
    manifest["spec"]["jobTemplate"]["metadata"] = {"labels": cinder.instance.labels}
    return manifest


def bootstrap(cinder: Cinder, baseline: Baseline, password: PasswordRef | None = None) -> JsonObject | None:
    """Build the Job that registers the service user and the catalog entry, if the Cinder asks for it.

    `password` replaces the one that the pods have.
    """
    spec = cinder.spec
    user = cinder.spec.service_user
    if spec.bootstrap is None:
        return None
    settings = {
        "url": spec.keystone_endpoint.rstrip("/").removesuffix("/v3") + "/v3",
        "admin": spec.bootstrap.admin_user,
        "user": user.username,
        "userDomain": user.user_domain_name,
        "project": user.project_name,
        "projectDomain": user.project_domain_name,
        "region": spec.region or DEFAULT_REGION,
        "internal": cinder.internal_endpoint,
        "public": cinder.public_endpoint,
        "marker": f"Managed by Moorage for Cinder {cinder.key}",
    }
    password = password or PasswordRef(name=f"{cinder.metadata.name}-{pods.AUTHTOKEN_SECRET}")
    admin = spec.bootstrap.admin_password_secret_ref
    template = pods.manage_template(cinder, baseline, ())
    del template["spec"]["initContainers"]  # the database is not needed
    template["spec"]["containers"][0] |= {
        "name": "register",
        "command": pods.script("register.py", json.dumps(settings, sort_keys=True)),
        "env": [
            pods.secret_env("ADMIN_PASSWORD", admin.name, admin.key),
            pods.secret_env("SERVICE_PASSWORD", password.name, password.key),
        ],
    }
    return jobs.job(cinder.instance, BOOTSTRAP, [settings, baseline.digests["authtoken"]], template)
