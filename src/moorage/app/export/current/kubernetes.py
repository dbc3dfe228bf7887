"""Read OpenStack-Helm's values, RHOSO's control plane, and the files in Secrets and ConfigMaps."""

from __future__ import annotations

import base64
from collections.abc import Iterable, Iterator, Sequence
from pathlib import PurePath
from typing import Final

from moorage.cinder.ceph import keyring_name
from moorage.core.errors import InputError
from moorage.keystone.service.conf import DEFAULT_METHODS

from . import files
from .deployment import Deployment, Mount, Section, Source
from .values import Value

_OURS: Final = "moorage"
"""The start of the name of each Secret and mount that an export has."""


def add_helm(deployment: Deployment, documents: Sequence[Value]) -> None:
    for values in _without_file_holders(deployment, documents):
        conf = values.get("conf")
        for file in ("keystone", "cinder", "backends"):
            for section, options in conf.get(file).fields().items():
                deployment.add_options(section, options.place, _as_options(options))
        for name, domain in conf.get("ks_domains").fields().items():
            deployment.domains[name] = Section(domain.place, domain.get("ldap").fields())
        files.add_apache(deployment, _embedded(conf.get("wsgi_keystone")))
        for pod in ("keystone_api", "cinder_volume", "cinder_backup"):
            _add_mounts(deployment, values.get("pod", "mounts", pod, pod, "volumeMounts"))

    deployment.add_default("auth", "methods", ",".join(DEFAULT_METHODS), "the keystone chart's defaults")
    _add_chart_backends(deployment, documents)


def _as_options(section: Value) -> dict[str, Value]:
    """The charts join a list with commas."""
    options = section.fields()
    for name in options.keys() & {"methods", "enabled_backends"}:
        value = options[name]
        if isinstance(value.data, list):
            options[name] = Value(",".join(entry.text() for entry in value.entries()), value.place)
    return options


def _add_chart_backends(deployment: Deployment, documents: Sequence[Value]) -> None:
    """The chart writes a keyring for each of its RBD backends, and has rbd1 unless the values remove it."""
    backends = {"rbd1": Value({}, "the cinder chart's default backend rbd1")}
    for values in documents:
        backends |= values.get("conf", "backends").fields()

    for name, backend in backends.items():
        if backend.is_set:
            deployment.add_backend_name(name, backend.place)
            if user := backend.get("rbd_user").text("cinder" if name == "rbd1" else ""):
                deployment.add_generated_keyring(keyring_name("ceph", user), backend.place)


def add_rhoso(deployment: Deployment, documents: Sequence[Value]) -> None:
    for document in _without_file_holders(deployment, documents):
        spec = document.get("spec")
        keystone = spec.get("keystone", "template")
        cinder = spec.get("cinder", "template")
        volumes = cinder.get("cinderVolumes").fields()

        deployment.variables |= keystone.fields()
        for service in (keystone, cinder, *volumes.values()):
            files.add_ini(deployment, _embedded(service.get("customServiceConfig")))
        for name, volume in volumes.items():
            deployment.add_backend_name(name, volume.place)

        groups = (group for holder in (spec, keystone, cinder) for group in holder.get("extraMounts").entries())
        for extra in (extra for group in groups for extra in group.get("extraVol").entries()):
            if _reaches_our_pods(extra) and not _projects_our_secret(extra):
                _add_mounts(deployment, extra.get("mounts"))


def _reaches_our_pods(extra: Value) -> bool:
    pods = {entry.text() for entry in extra.get("propagation").entries()}
    return not pods or bool(pods & {"All", "Keystone", "KeystoneAPI", "Cinder", "CinderVolume", "CinderBackup"})


def _projects_our_secret(extra: Value) -> bool:
    volumes = extra.get("volumes").entries()
    sources = (source for volume in volumes for source in volume.get("projected", "sources").entries())
    return any(source.get("secret", "name").text().startswith(_OURS) for source in sources)


def _add_mounts(deployment: Deployment, mounts: Value) -> None:
    for mount in mounts.entries():
        if not mount.get("name").text().startswith(_OURS):
            deployment.mounts.append(Mount(mount.place, mount.get("mountPath").text().rstrip("/")))


def _without_file_holders(deployment: Deployment, documents: Iterable[Value]) -> Iterator[Value]:
    """Add the files of Secrets and ConfigMaps, and yield the other documents."""
    for document in documents:
        kind = document.get("kind").text()
        if kind.endswith("List"):
            yield from _without_file_holders(deployment, document.get("items").entries())
        elif kind not in ("Secret", "ConfigMap"):
            yield document
        elif not document.get("metadata", "name").text().startswith(_OURS):
            _add_files(deployment, document.get("data"), encoded=kind == "Secret")
            _add_files(deployment, document.get("stringData"), encoded=False)


def _add_files(deployment: Deployment, data: Value, *, encoded: bool) -> None:
    for name, value in data.fields().items():
        if name.endswith(files.CONF_SUFFIXES):
            text = _decoded(value) if encoded else _embedded(value).text
            files.add_conf(deployment, Source(value.place, PurePath(name), text))


def _decoded(value: Value) -> str:
    try:
        return base64.b64decode(value.text()).decode()
    except ValueError:
        raise InputError(value.place, "is not UTF-8 text in base64", "Encode it, or move it to stringData") from None


def _embedded(value: Value) -> Source:
    """Return the file in a field. Template expressions are normal there, and get no note."""
    return Source(value.place, PurePath(), value.data if isinstance(value.data, str) else value.text())
