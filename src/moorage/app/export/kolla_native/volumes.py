"""The files and variables of Cinder backends."""

import json
import re
import shlex
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import PurePath
from typing import Final

from moorage.app.export import conflicts, kolla_cinder, kolla_files, precautions, volume_parts
from moorage.app.export.current.deployment import Deployment, Source
from moorage.app.export.current.kolla import INCLUDE_BACKENDS, secret_template
from moorage.app.export.current.values import Value
from moorage.app.export.manifests import ansible_literal, to_yaml
from moorage.app.export.model import Cloud, Conflict, File, Output, Step
from moorage.app.export.reasons import Reason
from moorage.cinder.export import CephFiles, VolumeBackend
from moorage.core.meta import JsonObject
from moorage.runtime.manifests.files import Note

from .folder import Folder

_VARIABLES: Final = "globals.d/moorage-cinder.yml"
_EXPORTED: Final = "moorage_cinder_exported"
"""The variable that records where each exported backend keeps its volumes."""
_SECTIONS: Final = "config/cinder/cinder-volume.conf"
_LISTS: Final = ("cinder_backends", "cinder_ceph_backends", "cinder_enabled_backends")
_LIBVIRT_USER: Final = ("ceph_cluster", "ceph_cinder_user")
_KEY: Final = re.compile(r"(?m)^[ \t]*key[ \t]*=(.*)")


def layout(cloud: Cloud, folder: Folder) -> Output:
    before = cloud.current.variable(_EXPORTED).fields()
    theirs = _operators_part(cloud.current, folder)
    yield from _lost_volumes(cloud.volumes, before, theirs)
    if not cloud.volumes:
        return

    # The first pool can hold the backups, so a new backend must not take its place.
    order = [*before, *(backend.name for backend in cloud.volumes)]
    backends = sorted(cloud.volumes, key=lambda backend: order.index(backend.name))
    wanted = _wanted_variables(backends, theirs, cloud.current)
    added = {name: value for name, value in wanted.items() if not theirs.variable(name).is_set}
    record = {_EXPORTED: {backend.name: ansible_literal(_location(backend)) for backend in backends}}

    yield from folder.ignored_config(theirs, Reason.SETTING_INCOMPATIBLE)
    yield from _obstacles(backends, before, theirs, added)

    comment = "Before you deploy a change to one of these variables elsewhere, export again."
    yield File(_VARIABLES, to_yaml(comment, record | added), "Cinder's variables.", variables=tuple(added))
    yield from _sections(backends, theirs, folder)
    yield from _ceph_files(backends, theirs, cloud.current, folder)

    yield from _variable_steps(wanted, theirs)
    yield from kolla_cinder.own_list_steps(backends, theirs)

    earlier = [backend for backend in backends if backend.name in before]
    yield from _running_faults(earlier, theirs, added)
    if new := [backend for backend in backends if backend.name not in before]:
        yield from kolla_cinder.inherited_data_pools(new, theirs)
        yield from _first_steps(new, earlier, theirs, added)


def _running_faults(earlier: Sequence[VolumeBackend], theirs: Deployment, added: JsonObject) -> Output:
    """Report conflicts of backends that were exported before as notes, so that a running cloud can be exported."""
    shared = volume_parts.shared_secrets(earlier, theirs, kolla_cinder.libvirt_keyring(theirs, added))
    for conflict in (*shared.values(), *kolla_cinder.inherited_data_pools(earlier, theirs)):
        yield Note(conflict.source, conflict.message)


def _operators_part(current: Deployment, folder: Folder) -> Deployment:
    """The variables and files without those of the last export."""
    own = {str(folder.path / name) for name in (*folder.own, _VARIABLES)}
    definitions = current.kolla.definitions if current.kolla else {}
    return replace(
        current,
        variables={name: value for name, values in definitions.items() for value in values if value.file not in own},
        sources=[source for source in current.sources if source.label not in own],
        keyrings=[source for source in current.keyrings if source.label not in own and _has_known_key(source, current)],
    )


def _location(backend: VolumeBackend) -> str:
    if isinstance(storage := backend.storage, CephFiles):
        return f"{storage.rbd.cluster_name}/{storage.rbd.pool}"
    return f"{storage.server}:{storage.path}"


def _lost_volumes(backends: Sequence[VolumeBackend], before: Mapping[str, Value], theirs: Deployment) -> Output:
    locations = {backend.name: _location(backend) for backend in backends}
    for name, old in before.items():
        loss = f"so Cinder would no longer serve its volumes in {old.text()}"
        if name not in locations:
            why = f"the backend {name} has no manifest, {loss}; include the manifest, or move the volumes first"
            yield Conflict(Reason.BACKEND_REMOVED, old.file, why)
            yield from _removal_steps(name, theirs)
        elif locations[name] != old.text():
            why = f"the backend {name} now names {locations[name]}, {loss}; add a second CinderBackend instead"
            yield Conflict(Reason.BACKEND_REPLACED, old.file, why)


def _removal_steps(name: str, theirs: Deployment) -> Output:
    for value in (value for variable in _LISTS for value in theirs.variable_per_host(variable)):
        yield from (Step(f"Remove {item.place} ({name}).") for item in value.entries() if item.get("name").data == name)

    for enabled in theirs.backend_lists:
        if name in kolla_cinder.names_in(enabled):
            yield Step(f"Remove `{name}` from enabled_backends at {enabled.place}.")


def _wanted_variables(backends: Sequence[VolumeBackend], theirs: Deployment, current: Deployment) -> JsonObject:
    wanted = kolla_cinder.variables(backends, theirs)
    if isinstance(theirs.variable("cinder_enabled_backends").template, list):
        wanted["cinder_enabled_backends"] = [{"name": backend.name} for backend in backends]

    # Attached volumes depend on the key in kolla-ansible's libvirt secret, so its user stays while a backend has it.
    in_use = kolla_cinder.libvirt_keyring(current, {})
    if any(pool.keyring_name == in_use for pool in volume_parts.pools(backends)):
        wanted |= {name: current.variable(name).text() for name in _LIBVIRT_USER if current.variable(name).is_set}
    return wanted


def _obstacles(
    backends: Sequence[VolumeBackend], before: Mapping[str, Value], theirs: Deployment, added: JsonObject
) -> Output:
    for backend in backends:
        yield from kolla_cinder.quoted_values(backend)
        for found in conflicts.find(Cloud(None, (backend,), current=theirs)):
            is_replaced = isinstance(found, Conflict) and found.reason is Reason.BACKEND_REPLACED
            if not (is_replaced and backend.name in before):
                yield found

    if not (pools := volume_parts.pools(backends)):
        return

    switch = theirs.variable("cinder_backend_ceph")
    if kolla_cinder.has_ceph(theirs) is None:
        yield backends[0].refusal(
            "cinder_backend_ceph: is a template, or is unset although Cinder has a keyring, so the export could drop"
            " a backend; set it to true in globals.yml, or name the file that sets it with --current"
        )
    elif not switch.is_set:
        yield from kolla_cinder.nova_keyring(pools, theirs, added, "ceph_cinder_user")
    elif not switch.is_true():
        yield backends[0].refusal(f"{switch.place}: turns Ceph off, and Moorage does not override it; remove that line")


def _sections(backends: Sequence[VolumeBackend], theirs: Deployment, folder: Folder) -> Output:
    """Yield the file with the backends' sections, and a step to include it if necessary.

    The operator's cinder-volume.conf has other settings too, so it includes our file instead of being replaced.
    """
    is_taken = folder.is_operators(_SECTIONS)
    name = "config/cinder/moorage-backends.conf" if is_taken else _SECTIONS
    yield File(name, b"\n".join(map(kolla_cinder.section, backends)), "The backends' options.")

    existing = theirs.file(_SECTIONS)
    if is_taken and not (existing and INCLUDE_BACKENDS in existing.text.splitlines()):
        yield Step(
            f"End {folder.path / _SECTIONS} with the line `{INCLUDE_BACKENDS}`, and remove from it any section named"
            f" {' or '.join(backend.name for backend in backends)}."
        )


def _ceph_files(backends: Sequence[VolumeBackend], theirs: Deployment, current: Deployment, folder: Folder) -> Output:
    """Yield the keyrings and Ceph configuration files of the backends.

    A file is left out if the operator already has an equivalent one. Otherwise it would be deleted with the backend.
    """
    keys = {source.label: _key(source.text) for source in theirs.keyrings}
    for item in dict.fromkeys(kolla_cinder.ceph_files(backends, theirs)):
        if isinstance(item, Step):
            continue

        if not isinstance(item, File):
            yield item
        elif item.secret:
            key = _key(item.content.decode())
            if not folder.is_operators(item.name) or keys.get(str(folder.path / item.name), key) != key:
                yield from _keyring(item, key, current)
        elif not any(
            source.path.match(item.name) and source.text.encode() == item.content for source in theirs.sources
        ):
            yield replace(item, instruction="A Ceph cluster's monitors.")


def _keyring(file: File, key: str, current: Deployment) -> Output:
    copies = (source for source in current.keyrings if source.path.name == PurePath(file.name).name)
    present = next((Value(_key(source.text), source.label, template=_key(source.template)) for source in copies), None)
    template = secret_template(current, key, present) or key
    yield replace(file, content=file.content.replace(key.encode(), template.encode()), instruction="A Ceph key.")
    if present and PurePath(present.file).match(file.name):
        yield from kolla_files.replaced_template(present, key)


def _key(keyring: str) -> str:
    return found[1].strip() if (found := _KEY.search(keyring)) else ""


def _has_known_key(keyring: Source, current: Deployment) -> bool:
    return not Value(keyring.text, keyring.label, unchecked=current.unchecked).is_unresolved()


def _variable_steps(wanted: JsonObject, theirs: Deployment) -> Output:
    """Yield the steps that enable Cinder and give the operator's variables the values in `wanted`.

    The operator's variables are never overridden, so they change these themselves.
    """
    if not theirs.variable("enable_cinder").is_true():
        yield Step("Unless Cinder is deployed, set enable_cinder to true in globals.yml.")

    for name, value in wanted.items():
        for existing in theirs.variable_per_host(name):
            yield from _edits(existing, value)


def _edits(existing: Value, wanted: object) -> Output:
    if existing.is_set and isinstance(wanted, list):
        listed = [entry.data for entry in existing.entries() if isinstance(entry.data, dict)]
        missing = (entry for entry in wanted if not any(entry.items() <= other.items() for other in listed))
        yield from (Step(f"Put this entry into {existing.place}: `- {json.dumps(entry)}`.") for entry in missing)
    elif existing.is_set and wanted is True and not existing.is_true():
        yield Step(f"Set {existing.place} to true.")


def _first_steps(
    new: Sequence[VolumeBackend], earlier: Sequence[VolumeBackend], theirs: Deployment, added: JsonObject
) -> Output:
    yield from kolla_cinder.host_steps(new, theirs)
    if pools := volume_parts.pools(new):
        yield from kolla_cinder.other_users(pools, theirs)
        yield from precautions.key_types(pools)
    if "cinder_backend_ceph" in added and not theirs.variable("cinder_coordination_backend").is_set:
        yield kolla_cinder.COORDINATION_STEP

    for item in kolla_cinder.libvirt_steps(new, theirs, added, earlier):
        yield replace(item, after_deployment=True) if isinstance(item, Step) else item
    for backend in (item for item in new if not item.types):
        label = shlex.quote(f"volume_backend_name={backend.options['volume_backend_name']}")
        yield Step(f"Run `openstack volume type create {backend.name} --property {label}`.", after_deployment=True)
