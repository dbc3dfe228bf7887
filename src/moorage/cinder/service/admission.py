"""Default and validate a Cinder beyond what its schema and CEL rules can express."""

from collections.abc import Callable, Iterator
from typing import Final

from moorage.cinder.scripts.patches.catalog import PATCHES
from moorage.cinder.service.connections import queues
from moorage.cinder.service.connections.transport import vhost_fault
from moorage.cinder.service.in_effect.image import path_fault
from moorage.cinder.service.validation.edit_warnings import edit_warnings
from moorage.cinder.types.service import KIND, PROFILE, Cinder
from moorage.cinder.validation import check_addresses, check_ceph_pool
from moorage.cinder.workload.concurrency import conversion_warnings
from moorage.cinder.workload.pods import with_defaults
from moorage.core.jsoncopy import copied
from moorage.core.meta import JsonObject, text_at
from moorage.core.names import dns1035_label
from moorage.core.spelling import did_you_mean
from moorage.core.urls import url_fault, without_user
from moorage.openstack import validation
from moorage.openstack.config.policy import override_warnings
from moorage.openstack.releases import release_of_tag
from moorage.openstack.types import Deployment
from moorage.schema.fielderror import FieldError, forbidden, invalid
from moorage.schema.review import Admission, Finding, Review, Verdict, to_verdict

from .validation import invariants, option_rules

MAX_NAME: Final = 43
"""The name of the CronJob `<name>-db-purge` may have 52 characters."""
_SINGLE_PROCESS: Final = ("volume", "backup")


def default(obj: JsonObject) -> JsonObject:
    whole = copied(obj)
    spec = whole.get("spec")
    if isinstance(spec, dict) and isinstance(spec.get("database"), dict):
        validation.default_database(spec["database"])
    return whole


def validate(review: Review) -> Verdict:
    cinder = KIND.parse({**review.object, "status": None})
    found = [finding for rule in RULES for finding in rule(cinder)]
    found += option_rules.check(cinder, review.old)
    found += KIND.structural.duplicates({"spec": review.object["spec"]})
    if review.old is None:
        return to_verdict([*_check_name(cinder.metadata.name), *found])
    return to_verdict([*found, *_check_upgrade(cinder, review.old), *edit_warnings(cinder, review.object, review.old)])


def _check_name(name: str) -> Iterator[FieldError]:
    if len(name) > MAX_NAME:
        yield invalid("metadata.name", name, f"has {len(name)} characters; shorten it to at most {MAX_NAME}")
    elif dns1035_label(name):
        yield invalid("metadata.name", name, "must start with a letter and contain no dot, because it names a Service")


def _check_upgrade(cinder: Cinder, old: JsonObject) -> Iterator[Finding]:
    path = "spec.openStackRelease"
    release = cinder.spec.open_stack_release
    installed = text_at(old, "status", "installedRelease")
    target = text_at(old, "status", "targetRelease")
    if fault := path_fault(cinder, installed, target, text_at(old, "status", "upgradePhase")):
        yield invalid(path, release, fault[1])
    elif target and release not in (target, installed):
        yield f"{path}: an upgrade to {target} is in progress and may have changed the database; finish it first"


def _check_image(cinder: Cinder) -> Iterator[Finding]:
    tag = cinder.spec.image.tag
    release = cinder.spec.open_stack_release
    if (tagged := release_of_tag(PROFILE, tag)) not in (None, release):
        detail = f"belongs to OpenStack {tagged}, but spec.openStackRelease is {release}; change both together"
        yield invalid("spec.image.tag", tag, detail)


def _check_connections(cinder: Cinder) -> Iterator[Finding]:
    spec = cinder.spec
    yield from invariants.errors(spec)
    yield from validation.check_gateway_path(spec.gateway)
    yield from validation.check_autoscaling(spec.autoscaling, spec.replicas)
    yield from validation.gateway_warnings(spec.gateway, spec.bootstrap.public_endpoint if spec.bootstrap else None)
    yield from validation.ignored_settings(
        "spec.api.uwsgi", spec.api.uwsgi, {"spec.database.secretRef": spec.database.secret_ref}
    )
    yield from validation.check_cache(spec.cache)
    if spec.backup.ceph is not None:
        yield from check_ceph_pool("spec.backup.ceph", spec.backup.ceph)


def _check_messaging(cinder: Cinder) -> Iterator[Finding]:
    messaging = cinder.spec.messaging
    yield from check_addresses("spec.messaging.hosts", messaging.hosts or ())
    if messaging.vhost.isprintable() and (why := vhost_fault(messaging.vhost)):
        yield invalid("spec.messaging.vhost", messaging.vhost, why)

    if messaging.hosts or messaging.cluster_ref:
        if messaging.secret_ref and messaging.secret_ref.key:
            yield forbidden("spec.messaging.secretRef.key", "names a transport URL; remove it, or hosts and clusterRef")
    elif messaging.vhost != "/":
        yield forbidden("spec.messaging.vhost", "is part of the transport URL in secretRef; set it there")
    for key in queues.classic_options(cinder.spec) if messaging.queue_type == "Quorum" else ():
        yield forbidden(f"spec.extraConfig[{queues.SECTION}][{key}]", "contradicts spec.messaging.queueType; remove it")


def _check_urls(cinder: Cinder) -> Iterator[Finding]:
    spec = cinder.spec
    public = spec.bootstrap.public_endpoint if spec.bootstrap else None
    urls = {
        "spec.keystoneEndpoint": spec.keystone_endpoint,
        "spec.keystonePublicEndpoint": spec.keystone_public_endpoint,
        "spec.bootstrap.publicEndpoint": public,
        "spec.glanceEndpoint": spec.glance_endpoint,
        "spec.keyManager.barbican.endpoint": spec.key_manager.barbican.endpoint if spec.key_manager else None,
        "spec.delegation.publicEndpoint": spec.delegation.public_endpoint if spec.delegation else None,
        "spec.delegation.endpoint": spec.delegation.endpoint if spec.delegation else None,
    }
    for path, url in urls.items():
        if url is not None and (why := url_fault(url)):
            yield invalid(path, without_user(url), why)
    if "," in (spec.glance_endpoint or ""):
        yield forbidden("spec.glanceEndpoint", "must be one URL; percent-encode the comma")
    if public is not None and "/v3/" not in f"{public}/":
        yield "spec.bootstrap.publicEndpoint: clients expect the API version in the catalog entry; end it with /v3"


def _check_text(cinder: Cinder) -> Iterator[Finding]:
    """Check text that becomes command arguments or configuration."""
    spec = cinder.spec
    user = cinder.spec.service_user
    texts = {
        "spec.messaging.vhost": spec.messaging.vhost,
        "spec.serviceUser.username": user.username,
        "spec.serviceUser.projectName": user.project_name,
        "spec.serviceUser.userDomainName": user.user_domain_name,
        "spec.serviceUser.projectDomainName": user.project_domain_name,
        "spec.region": spec.region or "",
        "spec.bootstrap.adminUser": spec.bootstrap.admin_user if spec.bootstrap else "",
    }
    for path, text in texts.items():
        yield from validation.check_single_line(path, text)
    for logger in spec.logging.per_logger_levels or ():
        yield from validation.check_single_line("spec.logging.perLoggerLevels", logger)
    yield from validation.check_policy(spec.policy_overrides)
    yield from override_warnings(KIND.kind, spec.policy_overrides)


def _check_workloads(cinder: Cinder) -> Iterator[Finding]:
    spec = cinder.spec
    yield from validation.check_harakiri("spec.api.uwsgi", spec.api.uwsgi, spec.api.deployment or Deployment())
    yield from validation.memory_warnings("spec.api", PROFILE, spec.api.uwsgi, with_defaults(spec.api.deployment))
    yield from conversion_warnings(cinder)
    yield from validation.check_resources("spec.volume", spec.volume.sidecar_resources, "sidecarResources")
    yield from validation.check_jobs(spec.jobs)

    for component, settings in spec.deployments.items():
        path = f"spec.{component}.deployment"
        if settings is None:
            continue

        yield from validation.check_resources(path, settings.resources)
        yield from validation.check_placement(path, settings)
        yield from validation.check_vertical_autoscaling(
            path, settings, spec.autoscaling if component == "api" else None
        )
        yield from validation.check_spread(path, settings, PROFILE.selector(cinder.metadata.name, component))

        if component in _SINGLE_PROCESS:
            yield from _check_single_process(path, settings)
        else:
            yield from validation.check_strategy(path, settings.strategy)


def _check_single_process(path: str, settings: Deployment) -> Iterator[FieldError]:
    why = "because two processes cannot share one service identity"
    if settings.replicas not in (None, 1):
        yield invalid(f"{path}.replicas", settings.replicas, f"must be 1, {why}")
    if settings.strategy and (kind := settings.strategy.get("type", "RollingUpdate")) != "Recreate":
        yield invalid(f"{path}.strategy.type", kind, f"must be Recreate, {why}")
    else:
        yield from validation.check_strategy(path, settings.strategy)


def _check_patches(cinder: Cinder) -> Iterator[Finding]:
    patches = {patch.name: patch for patch in PATCHES}

    for index, name in enumerate(cinder.spec.disabled_patches or ()):
        path = f"spec.disabledPatches[{index}]"
        if name not in patches:
            hint = did_you_mean(name, patches) or f"choose from {', '.join(patches)}"
            yield invalid(path, name, f"is not one of Moorage's patches; {hint}")
        elif patches[name].guards_data:
            yield f"{path}: {name} guards data. {patches[name].defect}; remove this entry unless your image has a fix"


RULES: Final[tuple[Callable[[Cinder], Iterator[Finding]], ...]] = (
    _check_image,
    _check_connections,
    _check_messaging,
    _check_urls,
    _check_text,
    _check_workloads,
    _check_patches,
)
ADMISSION: Final = Admission(KIND, default, validate)
