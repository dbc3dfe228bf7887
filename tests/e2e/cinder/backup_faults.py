"""Runs in the Cinder image: real drivers on a real database, with requests that lose data in an unpatched Cinder.

Prints whether each rule holds. The volumes have only a few MiB, whatever their records say.
"""

import contextlib
import datetime
import inspect
import json
import os
import select
import subprocess
import sys
import threading
import time
import tracemalloc
import uuid
from pathlib import Path
from unittest import mock

from in_image import ADMIN, load_driver, rbd_driver, report  # first, because it prepares the threading library

# isort: split

import rados
import rbd
from cinder.db import api as db
from os_brick.initiator import linuxrbd
from oslo_concurrency.processutils import ProcessExecutionError
from oslo_config.cfg import CONF

from cinder import context, coordination, exception, objects, rpc
from moorage.cinder.scripts.patches import deletion_guards
from moorage.cinder.scripts.patches.patching import nonblocking

MIB = 2**20
CEPH_CONF = "/etc/ceph/ceph.conf"
EXPORT = Path("/tmp/export")
QCOW2 = b"QFI\xfb" + bytes(20) + (1024 * MIB).to_bytes(8) + b"rest"
OWNER = {"project_id": "project", "user_id": "user"}
FIXED_KEY = "ab" * 32
KEY_ID = str(uuid.UUID(int=0))
RULES = []


def rule(function):
    RULES.append(function)
    return function


def ceph(*, patched=True):
    from cinder.backup.drivers.ceph import CephBackupDriver

    return (CephBackupDriver if patched else without_patches(CephBackupDriver))(ADMIN)


def nfs(*, patched=True):
    from cinder.backup.drivers.nfs import NFSBackupDriver

    NFSBackupDriver._init_backup_repo_path = lambda _: str(EXPORT)
    return (NFSBackupDriver if patched else without_patches(NFSBackupDriver))(ADMIN)


def volume_manager():
    from cinder.volume.manager import VolumeManager

    manager = VolumeManager("cinder.volume.drivers.rbd.RBDDriver", "backend", host="cinder@backend")
    manager.driver = rbd_driver()
    manager.driver.set_initialized()
    manager.stats = {"pools": {}}
    return manager


def without_patches(driver):
    originals = {name: inspect.unwrap(item) for name, item in vars(driver).items() if inspect.isfunction(item)}
    originals["_get_volume_size_bytes"] = lambda *_: 8 * MIB
    return type(driver.__name__, (driver,), {**originals, "__module__": driver.__module__})


def new_type():
    return db.volume_type_create(ADMIN, {"name": str(uuid.uuid4())})["id"]


def encrypted(type_id):
    return {"volume_type_id": type_id, "encryption_key_id": str(uuid.uuid4())}


def new_record(**fields):
    default_type = db.volume_type_get_by_name(ADMIN, "__DEFAULT__")
    defaults = {"size": 1, "volume_type_id": default_type["id"], **OWNER}
    volume = objects.Volume(ADMIN, **defaults | fields)
    volume.create()
    return volume


def new_file(data, **fields):
    """Create a volume on NFS. Its driver records the format raw even for an encrypted one."""
    volume = new_record(**{"provider_location": "localhost:/a", "admin_metadata": {"format": "raw"}} | fields)
    file_of(volume).write_bytes(data.ljust(MIB, b"\0"))
    return volume


def file_of(volume):
    return Path("/tmp", volume.name) if volume.provider_location else None


def new_volume(data=b"", size=8 * MIB, **fields):
    volume = new_record(**fields)
    rbd.RBD().create(VOLUMES, volume.name, size)
    write(volume, data)
    return volume


def write(volume, data, offset=0):
    with rbd.Image(VOLUMES, volume.name) as image:
        image.write(data, offset)


def read(volume, offset=0):
    if file := file_of(volume):
        with file.open("rb") as opened:
            return opened.read(8 * MIB).rstrip(b"\0")

    with rbd.Image(VOLUMES, volume.name) as image:
        return image.read(offset, 8 * MIB).rstrip(b"\0")


def connected(volume):
    if file := file_of(volume):
        return file.open("r+b")

    image = linuxrbd.RBDVolume(linuxrbd.RBDClient("cinder", "volumes", conffile=CEPH_CONF), volume.name)
    metadata = linuxrbd.RBDImageMetadata(image, "volumes", "cinder", CEPH_CONF)
    return contextlib.closing(linuxrbd.RBDVolumeIOWrapper(metadata))


def back_up(driver, volume, *, of_snapshot=False, **fields):
    """Keep the record as the backup manager does."""
    service = f"{type(driver).__module__}.{type(driver).__name__}"
    fields |= OWNER | {"snapshot_id": str(uuid.uuid4()) if of_snapshot else None}
    fields = {"encryption_key_id": volume.encryption_key_id and str(uuid.uuid4())} | fields
    backup = objects.Backup(ADMIN, volume_id=volume.id, size=1, status="creating", service=service, **fields)
    backup.create()

    try:
        with connected(volume) as source:
            backup.update({"status": "available", **(driver.backup(backup, nonblocking(source)) or {})})
    except (exception.CinderException, rbd.Error) as error:
        backup.update({"status": "error", "fail_reason": str(error)})

    backup.save()
    return backup


def restored(driver, backup, volume=None, offset=0):
    """Return the restored data, or None after a failure."""
    volume = volume or new_volume(b"in use", 1024 * MIB)
    backup.status = "restoring"
    backup.save()

    with contextlib.suppress(exception.CinderException, rbd.Error, OSError):
        with connected(volume) as destination:
            driver.restore(backup, volume.id, nonblocking(destination), False)
        return read(volume, offset)
    return None


def delete(driver, backup):
    driver.delete_backup(backup)
    backup.destroy()


def images_of(volume):
    return [name for name in rbd.RBD().list(BACKUPS) if volume.id in name]


def files_of(backup):
    return sorted((EXPORT / backup.container).iterdir())


def listing(driver):
    """The facts that the audit gets, by backup ID or path."""
    from moorage.cinder.scripts.patches import report_backups

    report_backups.PAGE_SIZE = 3
    manager = mock.Mock(service=lambda _: driver, _is_our_backup=lambda item: type(driver).__name__ in item.service)
    entries = []
    while page := report_backups.list_backups(
        manager, ADMIN, entries[-1]["reference"]["source-name"] if entries else ""
    ):
        entries += page
    return {entry["cinder_id"] or entry["extra_info"]["path"]: entry["extra_info"] for entry in entries}


def next_second():
    """RADOS and the database store whole seconds."""
    time.sleep(1.05 - time.time() % 1)


def interrupt_removal(pool, name):
    subprocess.run([sys.executable, "/mnt/interrupt_removal.py", CEPH_CONF, "cinder", pool, name], check=True)


@rule
def each_snapshot_has_its_own_backup():
    volume = new_volume(b"1")
    first = back_up(ceph(), volume, of_snapshot=True)
    write(volume, b"2")
    second = back_up(ceph(), volume, of_snapshot=True, parent_id=first.id)

    contents = [restored(ceph(), second)]
    delete(ceph(), second)
    contents.append(restored(ceph(), first))
    delete(ceph(), first)
    return contents == [b"2", b"1"] and not images_of(volume)


@rule
def existing_backup_survives_failed_ones():
    volume = new_volume(b"old")
    existing = back_up(ceph(patched=False), volume, of_snapshot=True)

    delete(ceph(), back_up(ceph(patched=False), volume, of_snapshot=True))
    delete(ceph(), back_up(ceph(), volume, parent_id=existing.id))
    content = restored(ceph(), existing)

    delete(ceph(), existing)
    return content == b"old" and not images_of(volume)


@rule
def unpatched_cinder_restores_old_and_new_backups():
    volume = new_volume(b"old")
    old = back_up(ceph(patched=False), volume, of_snapshot=True)
    write(volume, b"new")
    new = back_up(ceph(), volume, of_snapshot=True)

    content = restored(ceph(patched=False), new)
    delete(ceph(patched=False), new)
    return (content, restored(ceph(patched=False), old)) == (b"new", b"old")


@rule
def interrupted_deletion_of_a_backup_finishes():
    volume = new_volume(b"data")
    backup = back_up(ceph(patched=False), volume, of_snapshot=True)
    interrupt_removal("backups", *images_of(volume))

    delete(ceph(), backup)
    return not images_of(volume)


@rule
def interrupted_deletion_of_a_volume_finishes():
    volume = new_volume(b"data")
    interrupt_removal("volumes", volume.name)

    rbd_driver().delete_volume(volume)
    return volume.name not in rbd.RBD().list(VOLUMES)


@rule
def interrupted_deletion_of_a_clone_frees_its_source():
    source, clone = new_volume(b"data"), new_record()
    rbd_driver().create_cloned_volume(clone, source)
    rbd_driver().delete_volume(source)
    interrupt_removal("volumes", clone.name)

    rbd_driver().delete_volume(clone)
    return not [name for name in rbd.RBD().list(VOLUMES) if source.id in name]


@contextlib.contextmanager
def open_copy_for_a_backup():
    """Yield a manager, the temporary volume of an attached volume's backup, and its image, which is open."""
    manager = volume_manager()
    manager.driver.configuration.rados_connection_retries = 1

    volume = new_volume(b"data", host=manager.host, status="backing-up", previous_status="in-use")
    backup = objects.Backup(ADMIN, volume_id=volume.id, status="creating", service="nfs", **OWNER)
    backup.create()
    copy, _ = manager.driver.get_backup_device(ADMIN, backup)

    with rbd.Image(VOLUMES, copy.name) as image:
        yield manager, copy, image


@rule
def busy_copy_for_a_backup_is_deleted_once_closed():
    with open_copy_for_a_backup() as (manager, copy, image):
        try_to_remove = manager.driver._try_remove_volume

        def close_after_the_attempt(*args):
            try:
                return try_to_remove(*args)
            finally:
                image.close()

        manager.driver._try_remove_volume = close_after_the_attempt
        manager.delete_volume(ADMIN, copy)

    return copy.deleted and copy.name not in rbd.RBD().list(VOLUMES)


@rule
def copy_for_a_backup_that_stays_busy_shows_an_error():
    with (
        open_copy_for_a_backup() as (manager, copy, _),
        mock.patch.object(deletion_guards, "BUSY_SECONDS", 0),
        contextlib.suppress(rbd.ImageBusy),
    ):
        manager.delete_volume(ADMIN, copy)

    return objects.Volume.get_by_id(ADMIN, copy.id).status == "error_deleting"


@rule
def deletion_fails_during_an_nfs_outage():
    backup = back_up(nfs(), new_volume(b"data"))
    with mock.patch("os.listdir", side_effect=TimeoutError), contextlib.suppress(TimeoutError):
        delete(nfs(), backup)
    return not backup.deleted


@rule
def deleted_incremental_backup_leaves_no_data():
    volume = new_volume(b"kept")
    full = back_up(ceph(), volume)
    write(volume, b"discarded", 4 * MIB)
    delete(ceph(), back_up(ceph(), volume, parent_id=full.id))

    with rbd.Image(VOLUMES, volume.name) as image:
        image.discard(4 * MIB, 4 * MIB)
    return restored(ceph(), back_up(ceph(), volume, parent_id=full.id)) == b"kept"


@rule
def simultaneous_backups_keep_their_own_data():
    volume = new_volume(b"1")
    full = back_up(ceph(), volume)
    second_finished = threading.Event()
    driver = ceph()
    transfer = driver._rbd_diff_transfer

    def second_backup():
        back_up(ceph(), volume, parent_id=full.id)
        second_finished.set()

    def let_second_overtake(*args, **kwargs):
        write(volume, b"2")
        threading.Thread(target=second_backup).start()
        second_finished.wait(15)  # it ends in time only if it does not wait for its turn
        transfer(*args, **kwargs)

    driver._rbd_diff_transfer = let_second_overtake
    first = back_up(driver, volume, parent_id=full.id)
    assert second_finished.wait(60)
    return restored(ceph(), first) == b"1"


@rule
def unusable_parent_is_explained():
    volume = new_volume(b"data")
    of_snapshot = back_up(ceph(), volume, of_snapshot=True)
    return "create a full backup" in back_up(ceph(), volume, parent_id=of_snapshot.id).fail_reason


@rule
def lost_parent_is_explained():
    volume = new_volume(b"data")
    full = back_up(ceph(), volume)
    with rbd.Image(BACKUPS, *images_of(volume)) as image:
        image.remove_snap(next(iter(image.list_snaps()))["name"])
    return "create a full backup" in back_up(ceph(), volume, parent_id=full.id).fail_reason


@rule
def damaged_chain_is_not_continued():
    volume = new_volume(b"data")
    full = back_up(nfs(), volume)
    files_of(full)[0].unlink()
    return back_up(nfs(), volume, parent_id=full.id).status == "error"


@rule
def administrator_cannot_delete_a_parent():
    from cinder.backup.api import API

    volume = new_volume(b"data")
    full = back_up(nfs(), volume)
    incremental = back_up(nfs(), volume, parent_id=full.id)

    api = API()
    api._get_available_backup_service_host = lambda *_: "cinder"
    api.backup_rpcapi.delete_backup = lambda _, backup: delete(nfs(), backup)
    with contextlib.suppress(exception.InvalidBackup):
        api.delete(context.RequestContext("admin", "another", roles=["admin"]), full)
    return restored(nfs(), incremental) == b"data"


@rule
def backup_stays_in_the_export():
    statuses = [back_up(nfs(), new_volume(), container=name).status for name in ("/tmp/pod", "../beside", "a/b")]
    return statuses == ["error", "error", "available"]


@rule
def backup_in_another_pool_restores():
    return restored(ceph(), back_up(ceph(), new_volume(b"data"), container="volumes")) == b"data"


def replaced_backup():
    """Return an earlier release's destroyed backup, and the later one that has an image of the same name."""
    volume = new_volume(b"lost")
    lost = back_up(ceph(patched=False), volume, of_snapshot=True)
    back_up(ceph(patched=False), volume, parent_id=lost.id)

    next_second()
    write(volume, b"later")
    return lost, back_up(ceph(patched=False), volume, of_snapshot=True)


@rule
def lost_backup_does_not_restore_other_data():
    lost, later = replaced_backup()
    return (restored(ceph(), lost), restored(ceph(), later)) == (None, b"later")


@rule
def deleting_a_lost_backup_keeps_its_successor():
    lost, later = replaced_backup()
    delete(ceph(), lost)
    return restored(ceph(), later) == b"later"


@rule
def backup_in_a_copied_pool_restores():
    volume = new_volume(b"data")
    now = datetime.datetime.now(datetime.UTC)
    backup, _failed = (
        back_up(ceph(patched=False), volume, of_snapshot=True, created_at=now - datetime.timedelta(days))
        for days in (9, 8)
    )

    next_second()
    [name] = images_of(volume)
    rbd.RBD().rename(BACKUPS, name, volume.id)
    with rbd.Image(BACKUPS, volume.id) as image:
        image.copy(BACKUPS, name)
    return restored(ceph(), backup) == b"data"


@rule
def damaged_chain_overwrites_nothing():
    volume = new_volume(b"1")
    full = back_up(nfs(), volume)
    write(volume, b"2")
    incremental = back_up(nfs(), volume, parent_id=full.id)
    files_of(incremental)[0].unlink()

    return (restored(nfs(), incremental, volume), read(volume)) == (None, b"2")


def is_refused(driver, backup, volume):
    """Whether the restore fails, and leaves the volume unchanged."""
    before = read(volume)
    return (restored(driver, backup, volume), read(volume)) == (None, before)


def on_both_targets(check):
    return all(check(target) for target in (ceph, nfs))


@rule
def restore_into_another_type_overwrites_nothing():
    def check(target):
        type_id = new_type()
        backup = back_up(target(), new_volume(b"LUKS1", **encrypted(type_id)))
        others = (new_volume(b"plain"), new_volume(b"LUKS2", **encrypted(new_type())))

        same_type = new_volume(b"LUKS3", **encrypted(type_id))
        is_safe = all(is_refused(target(), backup, volume) for volume in others)
        return is_safe and restored(target(), backup, same_type) == b"LUKS1"

    return on_both_targets(check)


@rule
def restore_does_not_drop_the_encryption():
    def check(target):
        backup = back_up(target(), new_volume(b"plain"))
        return is_refused(target(), backup, new_volume(b"LUKS", **encrypted(new_type())))

    return on_both_targets(check)


@rule
def qcow2_backup_needs_a_qcow2_volume_of_its_size():
    def check(target):
        type_id = new_type()
        of_file = back_up(target(), new_file(QCOW2 + b"1", **encrypted(type_id)))
        of_image = back_up(target(), new_volume(b"LUKS", **encrypted(type_id)))
        of_plain_file = back_up(target(), new_file(QCOW2, admin_metadata={"format": "qcow2"}))
        mismatches = [
            (of_file, new_volume(b"LUKS", **encrypted(type_id))),
            (of_file, new_file(QCOW2, size=2, **encrypted(type_id))),
            (of_image, new_file(QCOW2, **encrypted(type_id))),
            (of_plain_file, new_volume(b"plain")),
        ]

        is_safe = all(is_refused(target(), *pair) for pair in mismatches)
        return is_safe and restored(target(), of_file, new_file(QCOW2, **encrypted(type_id))) == QCOW2 + b"1"

    return on_both_targets(check)


@rule
def header_that_a_guest_wrote_is_only_data():
    def check(target):
        of_file, of_image = (back_up(target(), create(QCOW2)) for create in (new_file, new_volume))
        return restored(target(), of_file) == restored(target(), of_image, new_file(b"plain")) == QCOW2

    return on_both_targets(check)


@rule
def encrypted_backup_needs_its_metadata():
    type_id = new_type()
    plain, secret = (back_up(ceph(), new_volume(b"data", **fields)) for fields in ({}, encrypted(type_id)))
    for backup in (plain, secret):
        BACKUPS.remove_object(f"backup.{backup.id}.meta")

    return is_refused(ceph(), secret, new_volume(b"LUKS", **encrypted(type_id))) and restored(ceph(), plain) == b"data"


@rule
def chain_of_two_encrypted_types_restores():
    volume = new_volume(b"LUKS", **encrypted(new_type()))
    full = back_up(nfs(), volume)

    volume.volume_type_id = new_type()
    volume.save()
    write(volume, b"moved", 4 * MIB)
    incremental = back_up(nfs(), volume, parent_id=full.id)

    return restored(nfs(), incremental, new_volume(**encrypted(volume.volume_type_id))) == read(volume)


@rule
def owner_sees_why_a_restore_was_refused():
    from cinder.message import message_field

    volume = new_volume(**encrypted(new_type()))
    restored(ceph(), back_up(ceph(), new_volume()), volume)

    messages = db.message_get_all(ADMIN, {"resource_uuid": volume.id})
    return any("cannot encrypt" in message_field.translate_detail(item["detail_id"]) for item in messages)


@rule
def next_restore_withdraws_the_refusal():
    from cinder.message.api import API
    from cinder.message.message_field import Action, Detail

    volume = new_volume()
    API().create(ADMIN, Action.BACKUP_RESTORE, resource_uuid=volume.id, detail=Detail.BACKUP_RESTORE_ERROR)

    def details_after_restoring(source):
        restored(ceph(), back_up(ceph(), source), volume)
        return sorted(item["detail_id"] for item in db.message_get_all(ADMIN, {"resource_uuid": volume.id}))

    other = Detail.BACKUP_RESTORE_ERROR[0]
    sources = new_volume(**encrypted(new_type())), new_volume()
    return [*map(details_after_restoring, sources)] == [[other, "M04"], [other]]


def nfs_driver():
    from cinder.privsep import sys_admin_pctxt

    sys_admin_pctxt.set_client_mode(False)  # inspect files in this process
    options = {"nas_secure_file_operations": "true", "nas_secure_file_permissions": "true"}
    driver = load_driver("nfs.NfsDriver", **options)
    driver._get_mount_point_for_share = lambda _share: "/tmp"
    driver._is_share_eligible = lambda *_: True
    driver._execute_as_root = False
    driver._mounted_shares = ["localhost:/a"]
    return driver


def new_encrypted_file(format="qcow2"):
    type_id = new_type()
    cipher = {"cipher": "aes-xts-plain64", "key_size": 256, "provider": "luks", "control_location": "front-end"}
    db.volume_type_encryption_create(ADMIN, type_id, cipher)
    volume = new_file(
        b"", status="available", attach_status="detached", volume_type_id=type_id, encryption_key_id=KEY_ID
    )

    prefix = "encrypt.format=luks,encrypt." if format == "qcow2" else ""
    options = ["-o", f"{prefix}key-secret=key,{prefix.partition(',')[2]}iter-time=10"]
    secret = ["--object", f"secret,id=key,data={FIXED_KEY}"]
    subprocess.run(["qemu-img", "create", "-q", "-f", format, *secret, *options, file_of(volume), "1G"], check=True)
    return volume


def as_attached(volume):
    """Return the format that a hypervisor is told and the GiB that it finds, or None if it gets no connection."""
    with contextlib.suppress(exception.InvalidVolume), mock.patch("cinder.utils.get_root_helper", return_value="env"):
        format = nfs_driver().initialize_connection(volume, {})["data"]["format"]
        info = subprocess.check_output(["qemu-img", "info", "--output=json", "-f", format, file_of(volume)])
        return format, json.loads(info)["virtual-size"] // (1024 * MIB)
    return None


@rule
def hypervisor_gets_the_format_of_an_encrypted_file():
    plain = new_file(b"")
    subprocess.run(["qemu-img", "create", "-q", "-f", "qcow2", file_of(plain), "1G"], check=True)

    return (as_attached(new_encrypted_file()), as_attached(plain)[0]) == (("qcow2", 1), "raw")


@rule
def encrypted_clone_of_an_unpatched_cinder_attaches():
    return as_attached(new_encrypted_file("luks")) == ("raw", 1)


@rule
def extension_grows_the_disk_in_an_encrypted_file():
    volume = new_encrypted_file()
    nfs_driver().extend_volume(volume, 2)

    with file_of(volume).open("rb") as file:
        return int.from_bytes(file.read(32)[24:]) == 2048 * MIB


def clone_of(source, size):
    fields = {name: source[name] for name in ("volume_type_id", "encryption_key_id")}
    clone = new_record(size=size, admin_metadata={}, **fields)

    with mock.patch("cinder.utils.get_root_helper", return_value="env"):
        clone.update(nfs_driver().create_cloned_volume(clone, source))
    return clone


@rule
def larger_clone_of_a_file_has_its_size():
    source = new_file(b"data", status="available", attach_status="detached")
    os.truncate(file_of(source), 1024 * MIB)

    clone = clone_of(source, 2)
    return (as_attached(clone), read(clone), file_of(clone).stat().st_mode & 0o777) == (("raw", 2), b"data", 0o660)


@rule
def clone_of_an_encrypted_file_keeps_its_format():
    try:
        clones = [clone_of(new_encrypted_file(), size) for size in (1, 2)]
    except ProcessExecutionError:
        return False

    return [*map(as_attached, clones)] == [("qcow2", 1), ("qcow2", 2)]


@rule
def listing_names_the_size_of_the_disk_in_a_file():
    volumes = [new_encrypted_file(), new_file(b"raw"), new_file(QCOW2)]

    entries = nfs_driver().get_manageable_volumes(volumes, None, 1000, 0, ["reference"], ["asc"])
    facts = {entry["cinder_id"]: entry["extra_info"] for entry in entries}
    expected = [{"format": "qcow2", "bytes": str(1024 * MIB)}, {"bytes": str(MIB)}, {}]
    return [facts[volume.id] for volume in volumes] == expected


def backup_manager():
    """Return the real manager, which connects volumes without a volume service."""
    from cinder.backup.manager import BackupManager
    from cinder.volume import volume_utils

    volume_utils.brick_get_connector_properties = lambda *_, **__: {}
    manager = BackupManager()
    manager.service = lambda _: ceph()
    manager.is_initialized = True
    manager._process_number = 1
    manager.volume_rpcapi = mock.Mock()
    manager._attach_device = lambda _context, volume, *_: {"device": {"path": connected(volume).thing}}
    manager._detach_device = lambda _context, attached, *_, **__: attached["device"]["path"].close()
    return manager


def start_restore(manager, backup, volume):
    """Record the request as the API does, and send it in a thread. Return an event for its end."""
    backup.update({"status": "restoring", "restore_volume_id": volume.id, "host": manager.host})
    backup.save()

    finished = threading.Event()

    def restore():
        with contextlib.suppress(exception.InvalidVolume):
            manager.restore_backup(ADMIN, backup, volume.id, False)
        finished.set()

    threading.Thread(target=restore, daemon=True).start()
    return finished


def status_of(volume):
    return objects.Volume.get_by_id(ADMIN, volume.id).status


@rule
def interrupted_restores_fail_their_new_volumes():
    backup = back_up(ceph(), new_volume())
    first, last, unrelated = (new_volume(status="creating") for _ in range(3))

    killed = backup_manager()
    started = threading.Semaphore(0)
    killed._run_restore = lambda *_: started.release() or threading.Event().wait()
    for volume in (first, last):
        start_restore(killed, backup, volume)
        assert started.acquire(timeout=60)

    backup_manager()._cleanup_incomplete_backup_operations(ADMIN)
    return [*map(status_of, (first, last, unrelated))] == ["error_restoring", "error_restoring", "creating"]


@rule
def owner_can_repeat_an_interrupted_deletion():
    backup = back_up(ceph(), new_volume(**encrypted(new_type())))
    backup.status = "deleting"
    backup.save()

    backup_manager()._cleanup_one_backup(ADMIN, backup)
    return objects.Backup.get_by_id(ADMIN, backup.id).status == "error"


@rule
def simultaneous_backups_free_their_volume():
    manager = backup_manager()
    service = manager.driver_name
    statuses = []

    for status, attach_status in (("available", "detached"), ("in-use", "attached")):
        volume = new_volume(status="backing-up", previous_status=status, attach_status=attach_status)
        device = mock.Mock(device_obj=volume, is_snapshot=False)
        for _ in range(2):
            backup = objects.Backup(ADMIN, volume_id=volume.id, size=1, status="creating", service=service, **OWNER)
            backup.create()
            manager.continue_backup(ADMIN, objects.Backup.get_by_id(ADMIN, backup.id), device)
        statuses.append(status_of(volume))

    return statuses == ["available", "in-use"]


@rule
def simultaneous_restores_do_not_mix():
    first, second = (back_up(ceph(), new_volume(data)) for data in (b"1", b"2"))
    volume = new_volume(b"in use", 1024 * MIB, status="restoring-backup")
    manager = backup_manager()
    run_restore = manager._run_restore
    overtaking = []

    def let_second_overtake(*args):
        manager._run_restore = run_restore
        overtaking.append(start_restore(manager, second, volume))
        overtaking[0].wait(15)  # it ends in time only if it does not wait for its turn
        run_restore(*args)

    manager._run_restore = let_second_overtake
    assert start_restore(manager, first, volume).wait(120)
    assert overtaking[0].wait(60)
    return (status_of(volume), read(volume)) == ("error_restoring", b"1")


@contextlib.contextmanager
def filled(pool):
    """Lower the pool's quota until Ceph refuses writes. A timer in another process restores it, if this one hangs."""
    set_quota = [sys.executable, "/mnt/set_quota.py", CEPH_CONF, pool]
    subprocess.run([*set_quota, "1"], check=True)

    with subprocess.Popen([*set_quota, "0", "--after-input"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as timer:
        yield lambda: not select.select([timer.stdout], [], [], 0)[0]
        timer.communicate()


@rule
def full_pool_refuses_backups_and_allows_deletions():
    volume = new_volume(b"data")
    kept = back_up(ceph(), volume, container="full")
    incremental = back_up(ceph(), volume, container="full", parent_id=kept.id)
    single = back_up(ceph(), volume, container="full", of_snapshot=True)

    with filled("full") as is_still_full:
        contents = {restored(ceph(), kept), restored(ceph(), kept, new_volume())}  # by Cinder, and by `rbd`
        for backup in (incremental, single):
            delete(ceph(), backup)
        refused = back_up(ceph(), volume, container="full")
        delete(ceph(), refused)

        is_in_time = is_still_full()

    with cluster.open_ioctx("full") as pool:
        images = [name for name in rbd.RBD().list(pool) if volume.id in name]
    return is_in_time and contents == {b"data"} and "pool is full" in refused.fail_reason and len(images) == 1


@rule
def volume_and_snapshot_are_deleted_from_a_full_pool():
    driver = rbd_driver("full")
    volume = new_record()
    snapshot = objects.Snapshot(ADMIN, id=str(uuid.uuid4()), volume_id=volume.id, volume=volume)

    with cluster.open_ioctx("full") as pool:
        rbd.RBD().create(pool, volume.name, MIB)
        driver.create_snapshot(snapshot)

        with filled("full") as is_still_full:
            driver.delete_snapshot(snapshot)
            driver.delete_volume(volume)
            is_in_time = is_still_full()

        return is_in_time and volume.name not in rbd.RBD().list(pool)


@rule
def waiting_for_a_pool_stops_no_other_request():
    """A restore opens its volume as a hypervisor's library does, and the driver opens a backup's image."""
    name = str(uuid.uuid4())
    with cluster.open_ioctx("full") as pool:
        rbd.RBD().create(pool, name, MIB)

        openers = [
            lambda: linuxrbd.RBDVolume(linuxrbd.RBDClient("cinder", "full", conffile=CEPH_CONF), name).close(),
            lambda: ceph().rbd.Image(pool, name).close(),
        ]
        threads = [threading.Thread(target=opener) for opener in openers]

        with filled("full") as is_still_full:
            for thread in threads:
                thread.start()
            content = restored(ceph(), back_up(ceph(), new_volume(b"data")))
            went_on = is_still_full() and all(thread.is_alive() for thread in threads)

        for thread in threads:
            thread.join()
    return went_on and content == b"data"


@rule
def backup_in_another_pool_is_not_called_gone():
    volume = new_volume(b"data")
    elsewhere = back_up(ceph(), volume, container="volumes")
    return "another pool" in back_up(ceph(), volume, parent_id=elsewhere.id).fail_reason


@rule
def listing_names_lost_pools_and_metadata():
    renamed, lost, bare = (back_up(ceph(), new_volume()) for _ in range(3))
    lost.service_metadata = '{"base": "removed"}'
    for backup in (renamed, lost):
        backup.container = "former"
        backup.save()
    BACKUPS.remove_object(f"backup.{bare.id}.meta")

    facts = listing(ceph())
    return (
        "its data is in pool backups" in facts[renamed.id]["missing"]
        and "does not exist" in facts[lost.id]["missing"]
        and (facts[bare.id]["missing"], facts[bare.id]["missing_metadata"]) == ("", f"backups/backup.{bare.id}.meta")
    )


@rule
def listing_names_the_format_of_encrypted_volumes():
    fields = encrypted(new_type())
    volumes = [new_volume(b"LUKS", **fields), new_volume(QCOW2, **fields), new_volume(QCOW2)]

    entries = rbd_driver().get_manageable_volumes(volumes, None, 1000, 0, ["reference"], ["asc"])
    formats = {entry["cinder_id"]: (entry["extra_info"] or {}).get("format") for entry in entries}
    return [formats[volume.id] for volume in volumes] == ["luks", "qcow2", None]


@rule
def listing_names_lost_and_unknown_data_on_ceph():
    lost, later = replaced_backup()
    whole, cut, forgotten = (back_up(ceph(), new_volume()) for _ in range(3))
    forgotten.destroy()
    with rbd.Image(BACKUPS, f"volume-{cut.volume_id}.backup.{cut.id}") as image:
        image.remove_snap(next(iter(image.list_snaps()))["name"])

    facts = listing(ceph())
    paths = "".join(item.get("path", "") for item in facts.values())
    is_missing = [bool(facts[backup.id]["missing"]) for backup in (lost, cut, later, whole)]
    is_unknown = [backup.volume_id in paths for backup in (forgotten, later, whole)]
    return (is_missing, is_unknown) == ([True, True, False, False], [True, False, False])


@rule
def listing_names_lost_and_unknown_data_on_nfs():
    volume = new_volume(b"data")
    whole, cut, forgotten = (back_up(nfs(), volume, container=name) for name in ("own", None, None))
    after_cut, orphaned = (back_up(nfs(), volume, parent_id=parent.id) for parent in (cut, forgotten))
    on_ceph = back_up(ceph(), volume)
    files_of(cut)[0].unlink()
    forgotten.destroy()

    facts = listing(nfs())
    paths = "".join(item.get("path", "") for item in facts.values())
    is_missing = [bool(facts[backup.id]["missing"]) for backup in (cut, after_cut, orphaned, whole)]
    is_unknown = [backup.id in paths for backup in (forgotten, whole)]
    return (is_missing, is_unknown) == ([True, True, True, False], [True, False]) and "unchecked" in facts[on_ceph.id]


@rule
def volume_keeps_only_snapshots_of_existing_backups():
    volume = new_volume(b"data")
    kept = back_up(ceph(), volume)
    delete(ceph(), back_up(ceph(), volume))
    latest = back_up(ceph(), volume)

    with rbd.Image(VOLUMES, volume.name) as image:
        return [snapshot["name"].split(".")[1] for snapshot in image.list_snaps()] == [kept.id, latest.id]


@rule
def restore_keeps_the_end_of_an_encrypted_volume():
    fields = encrypted(new_type())
    volume = new_volume(size=1026 * MIB, **fields)
    write(volume, b"end", 1025 * MIB)
    return restored(ceph(), back_up(ceph(), volume), new_volume(**fields), 1025 * MIB) == b"end"


@rule
def chain_continues_with_and_without_patches():
    volume = new_volume()
    chain = []
    for step, patched in enumerate((False, True, False)):
        write(volume, b"x", step * MIB)
        chain.append(back_up(nfs(patched=patched), volume, parent_id=chain[-1].id if chain else None))

    copied_one_block = [backup.object_count for backup in chain[1:]] == [1, 1]
    return copied_one_block and restored(nfs(), chain[-1]) == read(volume)


@rule
def checksums_need_no_memory():
    """Small blocks give this volume as many checksums as one of 4 GiB has."""
    volume = new_volume()
    driver = nfs()
    driver.sha_block_size_bytes = 64
    full = back_up(driver, volume)

    tracemalloc.start()
    incremental = back_up(driver, volume, parent_id=full.id)
    peak = tracemalloc.get_traced_memory()[1]
    tracemalloc.stop()
    return incremental.status == "available" and peak < 16 * MIB


@rule
def repeated_request_keeps_the_volume():
    manager = volume_manager()
    volume = new_record(status="creating", host="cinder@backend#backend", attach_status="detached")
    first, second = (objects.Volume.get_by_id(ADMIN, volume.id) for _ in range(2))
    request = {
        "request_spec": objects.RequestSpec(volume_id=volume.id),
        "filter_properties": {"retry": {"num_attempts": 1}},
    }

    manager.create_volume(ADMIN, first, **request)
    write(volume, b"data")
    with contextlib.suppress(rbd.Error):
        manager.create_volume(ADMIN, second, **request)
    return volume.name in rbd.RBD().list(VOLUMES) and read(volume) == b"data"


def outcomes():
    from cinder.db import migration

    migration.db_sync()
    rpc.init(CONF)
    coordination.COORDINATOR.start()
    EXPORT.mkdir()

    for function in RULES:
        if not selected or function.__name__ in selected:
            yield function.__name__, function()


os.environ.update(
    OS_DATABASE__CONNECTION="sqlite:////tmp/cinder.db",
    OS_DEFAULT__TRANSPORT_URL="fake:/",
    OS_DEFAULT__BACKUP_DRIVER="cinder.backup.drivers.ceph.CephBackupDriver",
    OS_DEFAULT__BACKUP_FILE_SIZE=str(MIB),
    OS_DEFAULT__BACKUP_CEPH_CHUNK_SIZE=str(8 * MIB),
    OS_DEFAULT__STATE_PATH="/tmp",
    OS_KEY_MANAGER__BACKEND="cinder.keymgr.conf_key_mgr.ConfKeyManager",
    OS_KEY_MANAGER__FIXED_KEY=FIXED_KEY,
    OS_OSLO_CONCURRENCY__LOCK_PATH="/tmp",
)
selected = sys.argv[1:]

with rados.Rados(rados_id="cinder", conffile=CEPH_CONF) as cluster:
    VOLUMES, BACKUPS = map(cluster.open_ioctx, ("volumes", "backups"))
    report(outcomes)
