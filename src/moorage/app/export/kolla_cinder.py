"""The Cinder part of the layout for kolla-ansible."""

from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import Final

from moorage.cinder.ceph import keyring_name
from moorage.cinder.export import CephFiles, VolumeBackend
from moorage.core.meta import JsonObject
from moorage.render.ini import encode, render_ini

from . import volume_parts
from .current.deployment import Deployment, Source
from .current.files import default_data_pool, monitors
from .current.values import JINJA_OPENING, Value
from .kolla_files import CONFIG, copied, jinja_literal, merged, require_release
from .manifests import to_yaml
from .model import Conflict, File, Output, Step
from .reasons import Reason

COORDINATION_STEP: Final = Step(
    "With Ceph and several cinder-volume hosts, the prechecks need a cinder_coordination_backend."
)
_DEFAULT_CEPH_BACKEND: Final = {
    "name": "{{ cinder_backend_ceph_name }}",
    "enabled": True,
    "cluster": "{{ ceph_cluster | default('ceph') }}",
    "user": "{{ ceph_cinder_user }}",
    "pool": "{{ ceph_cinder_pool_name }}",
}
_ENABLED_BACKENDS: Final = (
    "{{ (cinder_backends + cinder_ceph_backends + moorage_cinder_backends)"
    " | selectattr('enabled', 'equalto', true) | list }}"
)
_CEPH_SWITCHES: Final = (
    "glance_backend_ceph",
    "gnocchi_backend_storage",
    "nova_backend",
    "nova_backend_ceph",
    "enable_manila_backend_cephfs_native",
    "enable_manila_backend_cephfs_nfs",
)


def layout(backends: Sequence[VolumeBackend], current: Deployment) -> Output:
    for backend in backends:
        yield from quoted_values(backend)
    yield merged("cinder/cinder-volume.conf", b"\n".join(map(section, backends)), current)

    if has_ceph(current) is None:
        yield Step(
            "If globals.yml does not set a list of add-to-globals.yml yet, start from kolla-ansible's default for it."
            " Otherwise the list replaces built-in backends such as lvm-1, nfs-1 and rbd-1."
        )

    if pools := volume_parts.pools(backends):
        yield from ceph_files(backends, current)
        yield from inherited_data_pools(backends, current)
        yield from _first_ceph_output(pools, current)
        yield from other_users(pools, current)
    yield from host_steps(backends, current)
    yield from own_list_steps(backends, current)


def own_list_steps(backends: Sequence[VolumeBackend], current: Deployment) -> Iterator[Step]:
    """Yield a step for each of the site's enabled_backends lists that lacks an exported backend.

    The site's own enabled_backends replaces the list that kolla-ansible builds from its variables.
    """
    for enabled in current.backend_lists:
        if missing := ",".join(backend.name for backend in backends if backend.name not in names_in(enabled)):
            yield Step(f"Add `{missing}` to enabled_backends at {enabled.place}, which replaces kolla-ansible's list.")


def names_in(enabled_backends: Value) -> list[str]:
    return enabled_backends.text().replace(" ", "").split(",")


def host_steps(backends: Sequence[VolumeBackend], current: Deployment) -> Iterator[Step]:
    if not current.variables or current.variable("enable_cinder_backend_lvm").is_true():
        yield Step(
            "If LVM is the only backend so far, check any inventory group cinder-volume-multiple: it takes over."
        )
    if len(volume_parts.pools(backends)) < len(backends):
        yield Step(
            "From kolla-ansible 23, unless enable_cinder_backend_nfs is on, set [libvirt] nfs_mount_point_base ="
            f" /var/lib/nova-mnt in {CONFIG}/nova/nova-compute.conf. Otherwise libvirt cannot see NFS volumes."
        )


def variables(backends: Sequence[VolumeBackend], current: Deployment) -> JsonObject:
    """Return the entries for globals.yml. A list that the cloud is known not to set also keeps its default."""
    shares = []
    pools = []
    for backend in backends:
        entry: JsonObject = {"name": backend.name, "enabled": True}
        if isinstance(backend.storage, CephFiles):
            rbd = backend.storage.rbd
            pools.append(entry | {"cluster": rbd.cluster_name, "user": rbd.user, "pool": rbd.pool})
        else:
            shares.append(entry)

    found: JsonObject = {}
    if pools:
        default = current.variable("cinder_backend_ceph_name").text("rbd-1")
        is_replaced = any(backend.name == default for backend in backends)
        if has_ceph(current) and not current.variable("cinder_ceph_backends").is_set and not is_replaced:
            pools.insert(0, _DEFAULT_CEPH_BACKEND)
        found |= {"cinder_backend_ceph": True, "cinder_ceph_backends": pools}
        if has_ceph(current) is False:
            found |= _first_ceph_variables(volume_parts.pools(backends)[0], current)
    if shares:
        found |= {"enable_shared_var_lib_nova_mnt": True, **_share_variables(shares, current)}
    return found


def _share_variables(shares: list[JsonObject], current: Deployment) -> JsonObject:
    if current.variable("cinder_enabled_backends").data not in (None, _ENABLED_BACKENDS):
        return {"cinder_enabled_backends": shares}
    if not current.variables or current.variable("cinder_backends").is_set:
        return {"cinder_backends": shares}
    # The default of cinder_backends differs between releases, so it cannot be repeated here.
    return {"moorage_cinder_backends": shares, "cinder_enabled_backends": _ENABLED_BACKENDS}


def section(backend: VolumeBackend) -> bytes:
    if not isinstance(backend.storage, CephFiles):
        options = volume_parts.container_options(backend) | volume_parts.NAS_INSECURE
        return jinja_literal(render_ini({backend.name: options}))

    text = jinja_literal(render_ini({backend.name: backend.options}))
    if "rbd_secret_uuid" in backend.options:
        return text
    uuid = volume_parts.secret_uuid(backend.storage, "cinder_rbd_secret_uuid", "ceph_cluster", "ceph_cinder_user")
    return text + f"rbd_secret_uuid = {uuid}\n".encode()


def quoted_values(backend: VolumeBackend) -> Output:
    for option, value in backend.options.items():
        if encode(value) != value.replace("$", r"\$"):
            why = "kolla-ansible drops quotes and spaces around a value when it merges files; remove them"
            yield backend.refusal(f"{volume_parts.field_of(option)}: {why}")


def ceph_files(backends: Sequence[VolumeBackend], current: Deployment) -> Output:
    clusters: dict[str, tuple[str, str]] = {}
    for backend in backends:
        files = backend.storage
        if not isinstance(files, CephFiles):
            continue
        owner, config = clusters.setdefault(files.rbd.cluster_name, (backend.name, files.config))
        if config != files.config:
            yield backend.refusal(
                f"spec.rbd.clusterName: kolla-ansible has one file for each cluster name, and backend {owner} has other"
                " monitors; list the same ones, or give each Ceph cluster its own name"
            )
        for folder in ("cinder/cinder-volume", "cinder/cinder-backup", "nova"):
            yield copied(f"{folder}/{files.keyring_name}", files.keyring, secret=True)

    for cluster, (_, config) in clusters.items():
        yield from _cluster_file(cluster, config, current)


def _cluster_file(cluster: str, config: str, current: Deployment) -> Output:
    name = f"cinder/{cluster}.conf"
    existing = current.file(name) or current.file(f"cinder/cinder-volume/{cluster}.conf")
    if existing and existing.text != config:
        if any(map(JINJA_OPENING.search, monitors(existing))):
            yield Step(f"Keep {existing.label}, and check that the template of its mon_host names the same cluster.")
            return
        if monitors(existing) & monitors(Source(name, PurePath(name), config)):
            yield Step(f"Keep {existing.label}, and check that its mon_host is up to date.")
            return
        why = f"the cloud's cluster {cluster} has other monitors; set spec.rbd.clusterName to a new name"
        yield Conflict(Reason.CEPH_CLUSTER_DIFFERS, existing.label, why)

    instruction = (
        f"Copy to {CONFIG}/{name}. If the cloud has a cluster named {cluster}, keep its file, and make sure that it"
        " is the same cluster and sets no `rbd default data pool`."
    )
    yield File(f"config/{name}", config.encode(), instruction)


def has_ceph(current: Deployment) -> bool | None:
    """Whether Cinder already uses Ceph, or None if that is unknown."""
    switch = current.variable("cinder_backend_ceph")
    if switch.is_set:
        return None if switch.is_unresolved() else switch.is_true()

    # The switch may be in a file that was not given, such as the inventory.
    unseen = not current.variables or not current.file("globals.yml") or current.file("cinder-volume/*.keyring")
    return None if unseen else False


def _other_ceph_user(current: Deployment) -> Value | None:
    """Return a variable that may put another service on Ceph, so that `ceph_cluster` must not change."""
    for switch in map(current.variable, _CEPH_SWITCHES):
        if switch.is_true() or switch.is_unresolved() or switch.text() in ("rbd", "ceph"):
            return switch
    return None


def _first_ceph_variables(first: CephFiles, current: Deployment) -> JsonObject:
    """Return the additional variables for a cloud's first Ceph backend.

    With cinder_backend_ceph, the roles need a keyring for Nova, and one for backups whatever their driver.
    """
    rbd = first.rbd
    backup = {"cluster": rbd.cluster_name, "user": rbd.user, "pool": "{{ ceph_cinder_backup_pool_name }}"}
    shared = {} if _other_ceph_user(current) else {"ceph_cluster": rbd.cluster_name, "ceph_cinder_user": rbd.user}
    return {"cinder_backup_ceph_backend": backup, **shared}


def _first_ceph_output(pools: Sequence[CephFiles], current: Deployment) -> Output:
    if has_ceph(current):
        return

    if has_ceph(current) is None:
        instruction = "Merge into globals.yml only if no service of the cloud uses Ceph yet."
        file = File(
            "first-ceph-globals.yml", to_yaml(instruction, _first_ceph_variables(pools[0], current)), instruction
        )
        yield file
        yield Step(
            f"If the cloud has no Ceph yet, leave rbd-1 out of cinder_ceph_backends and merge {file.path},"
            " or the cinder and nova-cell roles fail. If only other services use Ceph, export again with --current."
        )
    elif other := _other_ceph_user(current):
        yield from nova_keyring(pools, current, {}, other.place)
    yield COORDINATION_STEP


def libvirt_keyring(current: Deployment, added: JsonObject) -> str:
    """The keyring whose key kolla-ansible puts into its libvirt secret, once the variables in `added` are set."""
    cluster = added.get("ceph_cluster") or current.variable("ceph_cluster").text("ceph")
    user = added.get("ceph_cinder_user") or current.variable("ceph_cinder_user").text("cinder")
    return keyring_name(cluster, user)


def nova_keyring(pools: Sequence[CephFiles], current: Deployment, added: JsonObject, place: str) -> Output:
    name = libvirt_keyring(current, added)
    exported = {pool.keyring_name for pool in pools}
    if name not in exported and not current.file(f"nova/{name}") and not current.file(f"nova/*/{name}"):
        why = f"once Cinder uses Ceph, the nova-cell role fails without {CONFIG}/nova/{name}; add that file"
        yield Conflict(Reason.NOVA_KEYRING_MISSING, place, why)


def libvirt_steps(
    backends: Sequence[VolumeBackend], current: Deployment, added: JsonObject, earlier: Sequence[VolumeBackend] = ()
) -> Iterator[Step | Conflict]:
    """Yield the steps that define libvirt secrets for the Ceph backends.

    Only a backend that cannot use kolla-ansible's own secret needs another one. `earlier` backends have theirs already.
    """
    tools_keyring = libvirt_keyring(current, added)
    conflicts = volume_parts.shared_secrets([*earlier, *backends], current, tools_keyring)

    for backend in backends:
        if not isinstance(files := backend.storage, CephFiles):
            continue

        step = volume_parts.libvirt_step(backend, files)
        if backend.name in conflicts:
            yield conflicts[backend.name]
        elif has_ceph(current) is None and not files.rbd.secret_uuid:
            yield Step(
                f"If ceph_cluster is {files.rbd.cluster_name} and ceph_cinder_user is {files.rbd.user}, skip this step:"
                f" kolla-ansible defines the libvirt secret, with the UUID cinder_rbd_secret_uuid. {step.instruction}"
            )
        elif not volume_parts.uses_tools_secret(files, tools_keyring):
            yield step


def inherited_data_pools(backends: Sequence[VolumeBackend], current: Deployment) -> Iterator[Conflict]:
    """Find the backends whose data the cloud's own Ceph file would send to another pool."""
    for backend in backends:
        if not isinstance(files := backend.storage, CephFiles):
            continue

        rbd = files.rbd
        for folder in ("cinder", "cinder/cinder-volume"):
            source = current.file(f"{folder}/{rbd.cluster_name}.conf")
            if source and (pool := default_data_pool(source, rbd.user)) not in ("", rbd.pool):
                why = (
                    f"`rbd default data pool` would store the data of backend {backend.name} in {pool}, and only its"
                    f" headers in {rbd.pool}; set spec.rbd.clusterName to a new name, which gives it a file of its own"
                )
                yield Conflict(Reason.DATA_POOL_INHERITED, source.label, why)


def other_users(pools: Sequence[CephFiles], current: Deployment) -> Output:
    """Require kolla-ansible 2025.1 for a first Ceph backend, or for one with another user than ceph_cinder_user.

    Before 2025.1, the roles name every keyring after ceph_cinder_user and ceph_cinder_backup_user.
    """
    feature = "a first Ceph backend, or one with another user than ceph_cinder_user,"
    user = current.variable("ceph_cinder_user").text("cinder")
    if not has_ceph(current) or any(pool.rbd.user != user for pool in pools):
        yield from require_release(current, "2025.1", feature)
        yield Step(f"Check the release: {feature} needs kolla-ansible 20 (2025.1) or later.")
