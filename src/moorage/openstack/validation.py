"""Defaults and admission rules for the shared spec blocks.

Rules for deployment blocks take a field path, because a service may have several.
"""

from collections.abc import Iterator, Mapping, Sequence
from decimal import Decimal
from typing import Any, Final
from urllib.parse import urlsplit

from moorage.core import cron
from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.names import dns1123_subdomain, label_value, qualified_name
from moorage.core.quantity import parse_quantity
from moorage.core.redaction import quotable
from moorage.core.urls import url_fault
from moorage.schema.fielderror import FieldError, duplicate, forbidden, invalid, not_supported, required

from .profile import ServiceProfile
from .types import (
    Autoscaling,
    Cache,
    Database,
    Deployment,
    Gateway,
    Jobs,
    Middleware,
    Plugin,
    PolicyOverrides,
    Resources,
    SecretRef,
    Toleration,
    Uwsgi,
)
from .workloads.placement import PREFERRED, REQUIRED
from .workloads.pods import resources as effective_resources
from .workloads.uwsgi import memory_mib

_CONTROL: Final = "must not contain newline, carriage-return or other control characters"


def default_database(database: JsonObject) -> None:
    if "host" in database:
        database.setdefault("port", 5432 if database.get("engine") == "PostgreSQL" else 3306)
    if "embedded" not in database:
        database.setdefault("credentialsMode", "Static")


def check_resources(path: str, resources: Resources | None, field: str = "resources") -> Iterator[FieldError]:
    parsed: dict[tuple[str, str], Decimal] = {}
    for block in ("requests", "limits"):
        for name, value in sorted((getattr(resources, block, None) or {}).items()):
            try:
                parsed[block, name] = parse_quantity(value)
            except ValueError as error:
                yield invalid(f"{path}.{field}.{block}[{name}]", value, str(error))
    for (block, name), request in parsed.items():
        limit = parsed.get(("limits", name))
        if block == "requests" and limit is not None and request > limit and resources is not None:
            value = (resources.requests or {})[name]
            yield invalid(f"{path}.{field}.requests[{name}]", value, f"must not exceed the limit of {name}")


def check_storage(database: Database) -> Iterator[FieldError]:
    if database.embedded is None:
        return
    size = database.embedded.storage_size
    path = "spec.database.embedded.storageSize"
    try:
        if parse_quantity(size) <= 0:
            yield invalid(path, size, "must be greater than zero")
    except ValueError as error:
        yield invalid(path, size, str(error))


def check_strategy(path: str, desired: JsonObject | None) -> Iterator[FieldError]:
    if desired is None:
        return
    kind = desired.get("type", "RollingUpdate")
    if kind not in ("Recreate", "RollingUpdate"):
        yield not_supported(f"{path}.strategy.type", kind, ("Recreate", "RollingUpdate"))
    elif kind == "Recreate" and desired.get("rollingUpdate") is not None:
        yield forbidden(f"{path}.strategy.rollingUpdate", "may not be specified when strategy type is Recreate")


def check_spread(path: str, settings: Deployment, selector: dict[str, str]) -> Iterator[FieldError]:
    """Require constraints to select the service's own pods, since they would otherwise spread nothing."""
    desired = {"matchLabels": selector}
    for i, item in enumerate(settings.topology_spread_constraints or ()):
        where = f"{path}.topologySpreadConstraints[{i}]"
        for name in ("maxSkew", "topologyKey", "whenUnsatisfiable"):
            if not item.get(name):
                yield required(f"{where}.{name}")
        if item.get("labelSelector") != desired:
            labels = ", ".join(f"{name}={value}" for name, value in desired["matchLabels"].items())
            yield invalid(
                f"{where}.labelSelector", item.get("labelSelector"), f"must have the matchLabels {labels}, no more"
            )


def check_jobs(jobs: Jobs | None) -> Iterator[FieldError]:
    if jobs is not None:
        yield from check_resources("spec.jobs", jobs.resources)
        yield from check_placement("spec.jobs", jobs)


def check_vertical_autoscaling(
    path: str, settings: Deployment, horizontal: Autoscaling | None = None
) -> Iterator[FieldError]:
    """Check the bounds. `horizontal` is the autoscaler of the same Deployment."""
    if (scaling := settings.vertical_autoscaling) is None:
        return

    path = f"{path}.verticalAutoscaling"
    if horizontal is not None:
        yield forbidden(path, "changes the requests against which spec.autoscaling measures; remove one of the two")

    lowest: dict[str, Decimal] = {}
    for bound, values in (("minAllowed", scaling.min_allowed), ("maxAllowed", scaling.max_allowed)):
        for name, value in sorted((values or {}).items()):
            if name not in ("cpu", "memory"):
                yield not_supported(f"{path}.{bound}", name, ("cpu", "memory"))
            try:
                quantity = parse_quantity(value)
            except ValueError as error:
                yield invalid(f"{path}.{bound}[{name}]", value, str(error))
                continue
            if quantity < lowest.setdefault(name, quantity):
                yield invalid(f"{path}.{bound}[{name}]", value, f"must be at least the minAllowed of {name}")


def check_placement(path: str, settings: Deployment | Jobs) -> Iterator[FieldError]:
    for key, value in sorted((settings.node_selector or {}).items()):
        for why in qualified_name(key):
            yield invalid(f"{path}.nodeSelector", key, why)
        for why in label_value(value):
            yield invalid(f"{path}.nodeSelector[{key}]", value, why)

    for i, item in enumerate(settings.tolerations or ()):
        yield from _check_toleration(f"{path}.tolerations[{i}]", item)

    for kind, rules in (settings.affinity.to_wire() if settings.affinity else {}).items():
        for name, terms in rules.items():
            where = f"{path}.affinity.{kind}"
            if name not in (REQUIRED, PREFERRED):
                yield not_supported(where, name, (PREFERRED, REQUIRED))
            elif (kind, name) == ("nodeAffinity", REQUIRED):
                if not isinstance(terms, dict) or not terms.get("nodeSelectorTerms"):
                    yield required(f"{where}.{name}.nodeSelectorTerms", "list at least one term")
            elif not isinstance(terms, list) or not all(isinstance(term, dict) for term in terms):
                yield invalid(f"{where}.{name}", terms, "must be a list of terms")


def _check_toleration(path: str, item: Toleration) -> Iterator[FieldError]:
    for why in qualified_name(item.key) if item.key else ():
        yield invalid(f"{path}.key", item.key, why)
    for why in label_value(item.value or ""):
        yield invalid(f"{path}.value", item.value, why)
    if not item.key and item.operator != "Exists":
        yield required(f"{path}.key", "name the taint, or set operator Exists to tolerate all")
    if item.value and item.operator == "Exists":
        yield invalid(f"{path}.value", item.value, "must be empty with operator Exists")
    if item.toleration_seconds is not None and item.effect != "NoExecute":
        yield invalid(f"{path}.effect", item.effect or "", "must be NoExecute when tolerationSeconds is set")


def check_plugins(plugins: Sequence[Plugin]) -> Iterator[FieldError]:
    sections: set[str] = set()
    for i, plugin in enumerate(plugins):
        if plugin.config_section in sections:
            yield duplicate(f"spec.plugins[{i}].configSection", plugin.config_section)
        sections.add(plugin.config_section)
        yield from _check_options(f"spec.plugins[{i}].config", plugin.config)


def check_middleware(middleware: Sequence[Middleware]) -> Iterator[FieldError]:
    filters: set[str] = set()
    for i, item in enumerate(middleware):
        if item.name in filters:
            yield duplicate(f"spec.middleware[{i}].name", item.name)
        filters.add(item.name)
        yield from _check_options(f"spec.middleware[{i}].config", item.config)


def check_cache(cache: Cache | None) -> Iterator[FieldError]:
    for i, server in enumerate((cache.servers if cache else None) or ()):
        if _has_control_characters(server) or not server or "," in server:
            yield invalid(f"spec.cache.servers[{i}]", server, "must be host:port, without line breaks or commas")


def check_database(database: Database) -> Iterator[FieldError]:
    if database.cluster_ref is not None and database.engine != "MySQL":
        yield invalid("spec.database.engine", database.engine, "must be MySQL, because clusterRef names a MariaDB")
    if database.embedded is not None and database.tls is not None and database.tls.mode != "disabled":
        yield forbidden("spec.database.tls", "an embedded database has no connection to encrypt; leave it out")
    tls = database.active_tls
    if tls is not None and (tls.mode or "").startswith("verify-") and tls.ca_bundle_secret_ref is None:
        yield required("spec.database.tls.caBundleSecretRef", f"mode {tls.mode} needs a CA; name its Secret")


def check_autoscaling(autoscaling: Autoscaling | None, replicas: int) -> Iterator[FieldError]:
    if autoscaling is not None and autoscaling.min_replicas is None and replicas > autoscaling.max_replicas:
        detail = f"must be at least the {replicas} replicas, which are the default minimum; or set minReplicas"
        yield invalid("spec.autoscaling.maxReplicas", autoscaling.max_replicas, detail)


def check_gateway(gateway: Gateway | None) -> Iterator[FieldError]:
    if gateway is None:
        return
    if dns1123_subdomain(gateway.hostname):
        detail = "must be one lowercase DNS name without scheme, port or wildcard, because it becomes the API's URL"
        yield invalid("spec.gateway.hostname", gateway.hostname, detail)
    if gateway.path and not gateway.path.startswith("/"):
        yield invalid("spec.gateway.path", gateway.path, "must start with /")


def check_gateway_path(gateway: Gateway | None) -> Iterator[FieldError]:
    """Refuse a path under which the API cannot respond. Unlike `check_gateway`, this must not stop a reconcile."""
    path = (gateway.path if gateway else None) or "/"
    if path.startswith("/") and path not in ("/", "/v3", "/v3/"):
        detail = (
            "the API is served and published at /v3, and the route does not strip a prefix, so every request would get"
            " 404; remove the path and use a host name per service, or replace spec.gateway with your own route"
        )
        yield invalid("spec.gateway.path", path, detail)


def ignored_settings(uwsgi_path: str, server: Uwsgi, fixed_keys: Mapping[str, SecretRef | None]) -> Iterator[str]:
    """Warn about values that are accepted for compatibility. `fixed_keys` are references to a `password`, by path."""
    if server.http_keep_alive_timeout is not None:
        yield f"{uwsgi_path}.httpKeepAliveTimeout: has no effect, because each connection closes after one response"
    for path, ref in fixed_keys.items():
        if ref is not None and ref.key not in (None, "", "password"):
            yield f'{path}.key: is ignored; the Secret must have the password under "password"'


def gateway_warnings(gateway: Gateway | None, public_endpoint: str | None) -> Iterator[str]:
    if (
        gateway
        and public_endpoint
        and not url_fault(public_endpoint)
        and urlsplit(public_endpoint).hostname != gateway.hostname
    ):
        yield f"spec.bootstrap.publicEndpoint: clients are sent there, but the route matches only {gateway.hostname}"


def _memory_limit(settings: Deployment) -> Any:
    return (effective_resources(settings).get("limits") or {}).get("memory", 0)


def memory_limit_mib(settings: Deployment) -> float:
    """Return 0 if there is no limit, or a malformed one, which `check_resources` reports."""
    try:
        return float(parse_quantity(_memory_limit(settings)) / 2**20)
    except ValueError:
        return 0


def memory_warnings(parent: str, profile: ServiceProfile, server: Uwsgi, settings: Deployment) -> Iterator[str]:
    """Warn if the workers would be OOMKilled. `parent` is the path of the `uwsgi` and `deployment` blocks."""
    limit = _memory_limit(settings)
    limit_mib = memory_limit_mib(settings)
    needed = memory_mib(profile, server.processes)
    if 0 < limit_mib < needed:
        fitting = max((n for n in range(1, server.processes) if memory_mib(profile, n) <= limit_mib), default=0)
        yield (
            f"{parent}.uwsgi.processes: with {server.processes}, a pod needs at least {needed}Mi and would be OOMKilled"
            f" at its limit of {limit}; raise {parent}.deployment.resources.limits.memory"
            + (f", or run at most {fitting}" if fitting else "")
        )


def check_harakiri(path: str, server: Uwsgi, settings: Deployment) -> Iterator[FieldError]:
    """Require requests to time out before their pod is killed."""
    if server.harakiri is not None and server.harakiri >= settings.grace - settings.pre_stop:
        detail = "must be less than terminationGracePeriodSeconds minus preStopSleepSeconds"
        yield invalid(f"{path}.harakiri", server.harakiri, detail)


def check_extra_config(config: dict[str, dict[str, str]]) -> Iterator[FieldError]:
    for section, options in sorted(config.items()):
        for key, value in sorted(options.items()):
            if _has_control_characters(section + key + value):
                yield invalid(f"spec.extraConfig[{section}][{key}]", quotable(key, value), _CONTROL)
    if "connection" in config.get("database", {}):
        yield forbidden("spec.extraConfig[database][connection]", "is a secret and has no effect; use spec.database")


def cron_fault(text: str) -> str:
    if len(text.split()) != 5 and not text.startswith("@"):
        return "must be a cron expression of five fields: minute hour day month weekday"
    try:
        cron.read(text)
    except InputError as error:
        return f"must be a cron expression of five fields: {error.why}"
    return ""


def check_schedule(path: str, text: str) -> Iterator[FieldError]:
    if why := cron_fault(text):
        yield invalid(path, text, why)


def check_single_line(path: str, text: str) -> Iterator[FieldError]:
    if _has_control_characters(text):
        yield invalid(path, text, _CONTROL)


def _check_options(path: str, config: dict[str, str] | None) -> Iterator[FieldError]:
    for key, value in sorted((config or {}).items()):
        if _has_control_characters(key + value):
            yield invalid(f"{path}[{key}]", quotable(key, value), _CONTROL)


def check_policy(overrides: PolicyOverrides | None) -> Iterator[FieldError]:
    if overrides is None:
        return
    if not overrides.rules_ and overrides.config_map_ref is None:
        yield required("spec.policyOverrides.rules", "set rules, configMapRef or both")
    for name, rule in sorted((overrides.rules_ or {}).items()):
        path = f"spec.policyOverrides.rules[{name}]"
        if not name.strip():
            yield invalid("spec.policyOverrides.rules", name, "a rule needs a name")
        if not rule.strip():
            yield invalid(path, rule, 'a rule needs a value; "!" denies and "@" allows always')


def _has_control_characters(text: str) -> bool:
    return any(ord(char) < 32 or ord(char) == 127 for char in text)
