"""Keep serving the mounted configuration of backends whose stored form cannot be parsed.

An LDAP backend is rebuilt from its mounted files. Federated backends share one proxy configuration, which cannot be
rendered without every spec, so all of it stays as mounted.
"""

from collections.abc import Iterator
from dataclasses import replace

from pydantic import ValidationError

from moorage.core.meta import JsonObject, Key, text_at
from moorage.keystone.backend_settings.ldap.variant import ca_key, conf_key
from moorage.keystone.delivery.apache.options import FederationConfig
from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.delivery.assembly.federation import (
    BASE_KEY,
    CONFIG_VOLUME,
    MELLON_VOLUME,
    METADATA_VOLUME,
    Federation,
    Mount,
    digest_key,
)
from moorage.keystone.delivery.inputs.ldap_files import mounted_config
from moorage.keystone.delivery.inputs.observe_files import data_of, mounted_secret
from moorage.keystone.delivery.records.unparseable import without_spec
from moorage.keystone.service.render import Inputs
from moorage.keystone.types.backend import CONFIG_PROJECTED, FEDERATION_OBJECTS_READY, Domain, KeystoneRef, Spec
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT
from moorage.render.ini import read_ini
from moorage.runtime.context import ReconcileContext
from moorage.runtime.parsing import describe


class _NotRecoverable(Exception):
    """The mounted files are missing or were not rendered by this operator."""


def with_unparseable(ctx: ReconcileContext, inputs: Inputs, obj: JsonObject, error: ValidationError) -> Inputs:
    """Add a backend that failed to parse with `error`.

    Raises:
        ValidationError: its configuration may be in use and cannot be recovered, so any rollout could lock users out.
    """
    problem = f"{obj['metadata']['name']} ({describe(error)})"
    inputs = replace(inputs, unparseable=tuple(sorted((*inputs.unparseable, problem))))
    deployment = ctx.cache.get(DEPLOYMENT, inputs.keystone.key)
    if deployment is None:
        return inputs
    declared = text_at(obj, "spec", "type")
    try:
        if declared not in ("OIDC", "SAML") and (kept := _mounted_ldap(ctx, deployment, obj)):
            return replace(inputs, backends=(*inputs.backends, kept))
        if declared != "LDAP" and (federation := _mounted_federation(ctx, deployment, obj)):
            return replace(inputs, held_federation=federation)
    except _NotRecoverable:
        raise error from None
    return inputs


def _files(ctx: ReconcileContext, deployment: JsonObject, volume: str) -> dict[str, bytes]:
    name = mounted_secret(deployment, volume)
    files = data_of(ctx, deployment["metadata"]["namespace"], name) if name else {}
    if files is None:
        raise _NotRecoverable
    return dict(files)


def _mounted_ldap(ctx: ReconcileContext, deployment: JsonObject, obj: JsonObject) -> AttachedBackend | None:
    domain = text_at(obj, "spec", "domain", "name")
    mounted = _files(ctx, deployment, "domains")
    if not domain and _was_served(obj):
        raise _NotRecoverable
    if conf_key(domain) not in mounted:
        return None
    files = {key: mounted[key] for key in (conf_key(domain), ca_key(domain)) if key in mounted}
    config = mounted_config(domain, files, files)
    if config is None:
        raise _NotRecoverable
    spec = Spec(
        keystone_ref=KeystoneRef(name=deployment["metadata"]["name"]),
        domain=Domain(name=domain),
        type="LDAP",
        ldap=config.ldap,
        extra_options=config.extra,
    )
    backend = without_spec(obj).model_copy(update={"spec": spec})
    return AttachedBackend(backend, mounted=True, held=files, recovered=True)


def _was_served(obj: JsonObject) -> bool:
    conditions = without_spec(obj).status.conditions
    return any(
        item.type in (CONFIG_PROJECTED, FEDERATION_OBJECTS_READY) and item.status == "True" for item in conditions
    )


def _mounted_federation(ctx: ReconcileContext, deployment: JsonObject, obj: JsonObject) -> Federation | None:
    files = _files(ctx, deployment, CONFIG_VOLUME)
    # A provider that may be enabled in Keystone needs the proxy to strip its claim headers, even without files.
    if not files or not (digest_key(obj["metadata"]["name"]) in files or _was_served(obj)):
        return None
    if BASE_KEY not in files:
        raise _NotRecoverable
    volumes = {volume["name"]: volume for volume in deployment["spec"]["template"]["spec"]["volumes"]}
    name = text_at(volumes, "config", "configMap", "name")
    config = ctx.cache.get(CONFIG_MAP, Key(deployment["metadata"]["namespace"], name))
    return Federation(files, tuple(_mounts(volumes)), facts=_facts(text_at(config, "data", "keystone.conf")))


def _mounts(volumes: dict[str, JsonObject]) -> Iterator[Mount]:
    for name in (CONFIG_VOLUME, METADATA_VOLUME, MELLON_VOLUME):
        for item in volumes.get(name, {}).get("secret", {}).get("items", ()):
            yield Mount(name, item["key"], item["path"])


def _facts(keystone_conf: str) -> FederationConfig:
    sections = read_ini(keystone_conf)
    if not sections:
        raise _NotRecoverable

    # The other sections that can have this option come from extraConfig, which is still applied.
    protocols = (name for name in sections if name not in ("DEFAULT", "federation"))
    return FederationConfig({name: key for name in protocols if (key := sections[name].get("remote_id_attribute"))})
