"""The layout for OpenStack-Helm: values, Secrets and list entries for each chart.

Helm merges maps but replaces lists, and deletes the objects that a replaced `extraObjects` had. So a values file holds
only maps. The Secrets are a manifest of their own, and the cloud's owner appends the mounts to their own lists.
"""

from collections.abc import Sequence
from typing import Final

from moorage.cinder.ceph import CONFIG_DIR as CEPH_DIR
from moorage.cinder.export import VolumeBackend
from moorage.core.meta import JsonObject
from moorage.keystone.export import Identity, Logins
from moorage.render.ini import encode

from . import conflicts, horizon_parts, identity_parts, volume_parts
from .current.deployment import Deployment
from .manifests import federation_objects, mount, revision, secret, to_yaml, volume
from .model import Cloud, Conflict, File, Output, Step
from .reasons import Reason

_DOMAINS: Final = "moorage-keystone-domains"
_FEDERATION: Final = "moorage-keystone-federation"
_INCLUDE: Final = "moorage-keystone-include"
_CEPH: Final = "moorage-cinder-ceph"
_APACHE_DIR: Final = "/etc/apache2/conf-enabled"
_KEEP: Final = {"helm.sh/resource-policy": "keep"}
"""Keeps `helm upgrade` from deleting these Secrets if the release has ever included them."""


def layout(cloud: Cloud) -> Output:
    if cloud.identity:
        yield from conflicts.other_domain_folder(cloud.identity, cloud.current)
        yield from _keystone(cloud.identity, cloud.current)
        if identity_parts.domain_files(cloud.identity):  # the chart's Job creates those of `ks_domains`
            yield from identity_parts.create_domains(cloud.identity, cloud.current)
        yield from identity_parts.identity_steps(cloud.identity, cloud.current)
        if cloud.identity.federation:
            yield Step("Make sure that the keystone_api image loads mod_auth_openidc, or mod_auth_mellon for SAML.")
    if cloud.logins:
        yield from _horizon(cloud.logins)
    if cloud.volumes:
        yield from _cinder(cloud.volumes, cloud.current)
        names = ",".join(backend.name for backend in cloud.volumes)
        yield Step(f"Append {names} to conf.cinder.DEFAULT.enabled_backends in your own values. Its default is rbd1.")
    yield from volume_parts.volume_steps(cloud.volumes, cloud.current)


def _values_file(chart: str, conf: JsonObject) -> File:
    instruction = f"Pass it with --values to `helm upgrade` of the {chart} chart, after your own."
    return File(f"{chart}-values.yaml", to_yaml(instruction, {"conf": conf}), instruction, secret=True)


def _mounted_files(chart: str, secrets: Sequence[JsonObject], pod: JsonObject) -> Output:
    kept = [{**obj, "metadata": {**obj["metadata"], "annotations": _KEEP}} for obj in secrets]
    apply = f"Apply it with `kubectl apply --server-side --force-conflicts` in the namespace of the {chart} release."
    manifest = File(f"{chart}-secrets.yaml", to_yaml(apply, *kept), apply, secret=True)
    yield manifest

    # The charts ignore the key `append`, so passing this file to Helm by mistake replaces nothing.
    append = f"Append each list's entries to that list in your own {chart} values, in place of an earlier export's."
    lists = File(f"add-to-{chart}-lists.yaml", to_yaml(append, {"append": {"pod": pod}}), append)
    yield lists

    yield Step(
        f"Before `helm upgrade` of the {chart} chart, apply {manifest.path} and append the entries of {lists.path}."
        " Without them, the pods start without the backends."
    )


def _horizon(logins: Logins) -> Output:
    values = {"conf": {"horizon": {"local_settings_d": {horizon_parts.MODULE: horizon_parts.settings(logins)}}}}
    instruction = "Pass it with --values to `helm upgrade` of the horizon chart, after your own."
    yield File("horizon-values.yaml", to_yaml(instruction, values), instruction)
    yield from horizon_parts.steps(logins)


def _keystone(identity: Identity, current: Deployment) -> Output:
    settings: JsonObject = {}
    conf: JsonObject = {"keystone": settings}
    secrets = []
    volumes = []
    mounts = []

    if files := identity_parts.domain_files(identity):
        settings |= identity_parts.DOMAIN_DRIVERS
        secrets.append(secret(_DOMAINS, files))
        volumes.append(volume(_DOMAINS))
        mounts += [mount(_DOMAINS, f"{identity_parts.DOMAINS_DIR}/{name}") | {"subPath": name} for name in files]
    elif identity.domains:
        yield from _abandoned_domain_files(current)
        settings["identity"] = {
            **identity_parts.DOMAIN_DRIVERS["identity"],
            "domain_configurations_from_database": "true",
        }
        conf["ks_domains"] = {domain.name: domain.settings for domain in identity.domains}

    if identity.federation:
        settings |= {section: dict(options) for section, options in identity.federation.settings.items()}
        web_secret, web_volume, web_mount = federation_objects(_FEDERATION, identity.federation)
        # Values can only replace the whole virtual host, so it inherits the directives from the server instead.
        secrets += [web_secret, secret(_INCLUDE, {"include": f"{identity_parts.INCLUDE}\n".encode()})]
        volumes += [web_volume, volume(_INCLUDE)]
        apache_dir = current.variable("conf_dir").text(_APACHE_DIR).rstrip("/")
        mounts += [web_mount, mount(_INCLUDE, f"{apache_dir}/moorage.conf") | {"subPath": "include"}]

    if secrets:
        settings |= _restart_trigger(secrets)
        pod = {"mounts": {"keystone_api": {"keystone_api": {"volumes": volumes, "volumeMounts": mounts}}}}
        yield from _mounts_in_use(current, mounts)
        yield from _mounted_files("keystone", secrets, pod)

    yield _values_file("keystone", conf)


def _abandoned_domain_files(current: Deployment) -> Output:
    if current.option("identity", "domain_configurations_from_database").is_true():
        return

    effect = "the values turn on domain_configurations_from_database, so Keystone ignores domain files"
    yield Step(f"Check that no domain is configured by a mounted file: {effect}.")
    for existing in current.mounts:
        if existing.path.startswith(identity_parts.DOMAINS_DIR):
            yield Conflict(Reason.DOMAINS_IGNORED, existing.place, f"{effect}; set spec.domainConfig to Files")


def _mounts_in_use(current: Deployment, mounts: Sequence[JsonObject]) -> Output:
    """Yield a conflict for each existing mount at the path of a new mount, or at its parent folder.

    The parent counts because a file cannot be mounted inside a folder that is a Secret's volume.
    """
    paths = {item["mountPath"] for item in mounts}
    folders = {path.rpartition("/")[0] for path in paths}
    yield from conflicts.mounts_in_use(current, paths | folders, "project Moorage's Secret into that volume instead")


def _cinder(backends: Sequence[VolumeBackend], current: Deployment) -> Output:
    """Put the sections into cinder.conf.

    An RBD backend in `conf.backends` would make the chart require its own Ceph cluster, and charts before 2026.1 load
    no other file.
    """
    settings: JsonObject = {
        backend.name: {name: encode(value) for name, value in volume_parts.container_options(backend).items()}
        for backend in backends
    }
    if files := {name: content for backend in backends for name, content in volume_parts.ceph_files(backend).items()}:
        secrets = [secret(_CEPH, files)]
        mounts = [mount(_CEPH, f"{CEPH_DIR}/{name}") | {"subPath": name} for name in files]
        lists = {"volumes": [volume(_CEPH)], "volumeMounts": mounts}
        pod = {"mounts": {service: {service: lists} for service in ("cinder_volume", "cinder_backup")}}
        settings |= _restart_trigger(secrets)
        yield from _mounts_in_use(current, mounts)
        yield from _mounted_files("cinder", secrets, pod)
    yield _values_file("cinder", {"cinder": settings})


def _restart_trigger(secrets: list[JsonObject]) -> JsonObject:
    """Return a configuration section that changes with the Secrets, so that the pods restart.

    The charts restart pods only when their own configuration changes. The services ignore this section.
    """
    return {"moorage_export": {"revision": revision(secrets)}}
