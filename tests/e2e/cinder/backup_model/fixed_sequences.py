"""Short sequences for the faults that a random one reaches only now and then."""

from tests.e2e.cinder.backup_model.disturbances import full_target
from tests.e2e.cinder.backup_model.site import ENCRYPTED_TYPES
from tests.e2e.cinder.backup_model.storage import OBJECTS


def run_fixed_sequence(model):
    volume = model.create(model.backends[0])
    model.write(volume, {0: "kept"})
    model.back_up(model.snapshot(volume))
    model.delete_backup(model.back_up(volume, incremental=True))  # it fails, and must not harm its parent

    model.back_up(volume)
    model.write(volume, {1: "discarded"})
    model.delete_backup(model.back_up(volume, incremental=True))
    model.write(volume, {1: None})
    model.back_up(volume, incremental=True)


def run_mismatched_restores(model):
    """Restore into another encryption, type and format, and then into the right one."""
    secret, other_secret = ENCRYPTED_TYPES
    on_ceph, on_nfs = model.backends[0], model.backends[-1]

    plain, image, file = model.create(on_ceph), model.create(on_ceph, secret), model.create(on_nfs, secret)
    for volume in (plain, image, file):
        model.write(volume, {0: volume, OBJECTS - 1: "end"})
    of_plain, of_image, of_file = map(model.back_up, (plain, image, file))

    model.restore(of_image, plain)
    model.restore_as_new(of_plain, on_ceph, secret)
    model.restore_as_new(of_file, on_ceph, secret)
    model.restore_as_new(of_image, on_ceph, other_secret)


def run_disturbed_requests(model):
    """Send simultaneous backups, kill a restore into a new volume, and fill the target."""
    volume = model.create(model.backends[0])
    model.write(volume, dict(enumerate(range(OBJECTS))))
    model.back_up_simultaneously(volume)

    kept, surplus = model.good_backups[0], model.back_up(volume)
    model.restore_as_new(kept, model.backends[-1], kill=True)

    with full_target(model):
        model.back_up(volume)
        model.delete_backup(surplus)
        model.restore(kept, volume)


def run_larger_copies(model):
    """Clone each kind of volume to a larger one, and extend it."""
    for backend in (model.backends[0], model.backends[-1]):
        for encrypted_type in (None, ENCRYPTED_TYPES[0]):
            volume = model.create(backend, encrypted_type, is_bootable=True)
            model.write(volume, {0: volume, OBJECTS - 1: "end"})

            model.clone(volume, added_gib=1)
            model.extend(volume)


def run_chain_through_changes(model):
    """Continue one chain across a revert, an extension, an import and a restore, and start one from a clone."""
    volume = model.create(model.backends[0], is_bootable=True)
    model.write(volume, {0: "kept", 1: "reverted to"})
    model.snapshot(volume)
    model.write(volume, {0: None, 1: "reverted", 2: "reverted"})
    full = model.back_up(volume)

    model.revert(volume)
    model.import_again(model.back_up(volume, incremental=True))

    clone = model.clone(volume)
    model.back_up(clone)
    model.write(clone, {0: None})
    model.back_up(clone, incremental=True)

    model.restore(full, volume)
    model.extend(volume)
    model.write(volume, {OBJECTS: "added"})
    model.back_up(volume, incremental=True)
