"""Generate a sequence of requests from a seed. Each request is one that the model's state allows."""

import random
import time
from functools import partial

from tests.e2e.cinder.backup_model.site import ENCRYPTED_TYPES
from tests.e2e.cinder.backup_model.storage import OBJECTS

LENGTH = 12
INTERRUPTIBLE = ("back_up", "restore", "move", "delete_volume", "delete_backup")


def run_sequence(model, seed):
    """The sequence kills one service. Seeds take turns in which kind of request that interrupts."""
    rng = random.Random(seed)
    victim = INTERRUPTIBLE[seed % len(INTERRUPTIBLE)]
    first_kill = rng.randrange(3, LENGTH - 3)

    for step in range(LENGTH):
        options = list(_requests(model, rng))
        victims = [option for option in options if option[1].func.__name__ == victim]
        should_kill = bool(victims) and step >= first_kill and not model.kills

        weights, requests = zip(*(victims if should_kill else options), strict=True)
        [request] = rng.choices(requests, weights)
        _send(partial(request, kill=True) if should_kill else request)

        # Guests keep writing, so that hardly two copies have the same content.
        for volume, state in model.volumes.items():
            if rng.random() < 0.8:
                model.write(volume, _changes(state.content, rng))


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

    with model.full_target():
        model.back_up(volume)
        model.delete_backup(surplus)
        model.restore(kept, volume)


def _requests(model, rng):
    """Yield each kind of request with its weight and random arguments."""
    volumes = list(model.volumes)
    if len(volumes) < 2:
        yield 1, partial(model.create, rng.choices(model.backends, (3, 2, 1))[0])

    if volumes:
        yield from _volume_requests(model, rng, rng.choice(volumes))

    if model.snapshots:
        snapshot = rng.choice(list(model.snapshots))
        yield 4, partial(model.back_up, snapshot, incremental=rng.random() < 0.25)
        yield 1, partial(model.delete_snapshot, snapshot)

    if backups := list(model.backups):
        backup = rng.choice([backups[-1], rng.choice(backups)])
        yield 4, partial(model.delete_backup, backup, from_other_project=rng.random() < 0.5)

    if model.good_backups:
        backup = rng.choice(model.good_backups)
        yield 1, partial(model.restore_as_new, backup, rng.choice(model.backends))
        if volumes:
            yield 1, partial(model.restore, backup, rng.choice(volumes))


def _volume_requests(model, rng, volume):
    backend = model.volumes[volume].backend
    has_backup = any(model.backups[id].volume == volume for id in model.good_backups)
    can_continue = model.has_usable_parent(volume)
    has_snapshot = any(snapshot.volume == volume for snapshot in model.snapshots.values())

    yield 1 if can_continue else 4, partial(model.back_up, volume)
    yield 0.5, partial(model.delete_volume, volume)
    if has_backup:
        yield 8 if can_continue else 2, partial(model.back_up, volume, incremental=True)
    if not backend.startswith("nfs-"):
        yield 1 if has_snapshot else 3, partial(model.snapshot, volume)
    if not has_snapshot:
        yield 1, partial(model.move, volume, rng.choice([other for other in model.backends if other != backend]))


def _changes(content, rng):
    discarded = rng.sample(sorted(content), len(content) // 4)
    written = rng.sample(range(OBJECTS), 60)
    return dict.fromkeys(discarded) | {number: rng.getrandbits(32) for number in written}


def _send(request):
    print(request.func.__name__, *request.args, request.keywords or "")
    started = time.monotonic()
    result = request()
    print(f"  {result or 'done'} after {time.monotonic() - started:.0f} s")
