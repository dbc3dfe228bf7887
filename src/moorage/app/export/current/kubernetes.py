"""Read OpenStack-Helm's values, RHOSO's control plane, and the files in Secrets and ConfigMaps."""

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

from moorage.cinder.ceph import keyring_name
from moorage.keystone.service.config.conf import DEFAULT_METHODS

from . import files
from .deployment import Deployment, Mount, Section
from .values import Value

_OURS: Final = "moorage"
"""The start of the name of each Secret and mount that an export has."""


def add_helm(deployment: Deployment, documents: Sequence[Value]) -> None:
    for values in without_file_holders(deployment, documents):
        conf = values.get("conf")
        if not conf.fields().keys() & {"cinder", "backends", "horizon"}:  # those charts have their own Apache
            deployment.variables |= conf.get("software", "apache2").fields()
        for file in ("keystone", "cinder", "backends"):
            for section, options in conf.get(file).fields().items():
                deployment.add_options(section, options.place, as_options(options))
        for name, domain in conf.get("ks_domains").fields().items():
            deployment.domains[name] = Section(domain.place, domain.get("ldap").fields())
        files.add_apache(deployment, files.embedded(conf.get("wsgi_keystone")))
        for pod in ("keystone_api", "cinder_volume", "cinder_backup"):
            _add_mounts(deployment, values.get("pod", "mounts", pod, pod, "volumeMounts"))

    deployment.add_default("auth", "methods", ",".join(DEFAULT_METHODS), "the keystone chart's defaults")
    _add_chart_backends(deployment, documents)


def as_options(section: Value) -> dict[str, Value]:
    """Return a section's options, with the lists `methods` and `enabled_backends` converted to text.

    The charts, like OpenStack-Ansible's overrides, join a list with commas.
    """
    options = section.fields()
    for name in options.keys() & {"methods", "enabled_backends"}:
        value = options[name]
        if isinstance(value.data, list):
            options[name] = Value(",".join(entry.text() for entry in value.entries()), value.place)
    return options


def _add_chart_backends(deployment: Deployment, documents: Sequence[Value]) -> None:
    """Add the names and generated keyrings of the cinder chart's backends to the deployment.

    The chart writes a keyring for each of its RBD backends, and has rbd1 unless the values remove it.
    """
    backends = {"rbd1": Value({}, "the cinder chart's default backend rbd1")}
    for values in documents:
        backends |= values.get("conf", "backends").fields()

    for name, backend in backends.items():
        if backend.is_set:
            deployment.add_backend_name(name, backend.place)
            if user := backend.get("rbd_user").text("cinder" if name == "rbd1" else ""):
                deployment.add_generated_keyring(keyring_name("ceph", user), backend.place)


def add_rhoso(deployment: Deployment, documents: Sequence[Value]) -> None:
    for document in without_file_holders(deployment, documents):
        spec = document.get("spec")
        keystone = spec.get("keystone", "template")
        cinder = spec.get("cinder", "template")
        volumes = cinder.get("cinderVolumes").fields()

        deployment.variables |= keystone.fields()
        for service in (keystone, cinder, *volumes.values()):
            files.add_ini(deployment, files.embedded(service.get("customServiceConfig")))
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


def without_file_holders(deployment: Deployment, documents: Iterable[Value]) -> Iterator[Value]:
    """Add the files of Secrets and ConfigMaps, and yield the other documents."""
    for document in documents:
        kind = document.get("kind").text()
        if kind.endswith("List"):
            yield from without_file_holders(deployment, document.get("items").entries())
        elif not files.holds_files(document.data):
            yield document
        elif not document.get("metadata", "name").text().startswith(_OURS):
            for source in files.held_files(document):
                files.add_conf(deployment, source)
