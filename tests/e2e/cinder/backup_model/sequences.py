"""Generate a sequence of requests from a seed. Each request is one that the model's state allows."""

import random
import time
from functools import partial

from tests.e2e.cinder.backup_model import disturbances
from tests.e2e.cinder.backup_model.client import PROJECTS
from tests.e2e.cinder.backup_model.site import CEPH_TARGET, ENCRYPTED_TYPES
from tests.e2e.cinder.backup_model.storage import OBJECTS

MAX_VOLUMES = 4
MAX_GIB = 2
INTERRUPTIBLE = ("back_up", "restore", "move", "delete_volume", "delete_backup", "restore_as_new")


def run_sequence(model, seed, length=12):
    """Send `length` requests and kill a service during one of them, and then disturb a few more.

    Seeds take turns in the kind of request and of disturbance. Most volumes of an odd seed are encrypted.
    """
    generator = Generator(model, random.Random(seed), encrypted_share=0.8 * (seed % 2))
    victim = INTERRUPTIBLE[seed // 2 % len(INTERRUPTIBLE)]
    first_kill = generator.rng.randrange(length // 4, length * 3 // 4)

    for step in range(length):
        should_kill = step >= first_kill and not model.kills
        if should_kill and (request := generator.choose(victim)):
            generator.send(partial(request, kill=True))
        else:
            generator.send(generator.choose())

    while not (model.good_backups and model.volumes):
        generator.send(generator.choose("back_up" if model.volumes else "create"))

    disturb = DISTURBANCES[seed % len(DISTURBANCES)]
    print(disturb.__name__)
    disturb(generator)


class Generator:
    def __init__(self, model, rng, encrypted_share):
        self.model = model
        self.rng = rng
        self._encrypted_share = encrypted_share

    def choose(self, *kinds):
        """Return a request of one of these kinds or of any, or None if the model's state allows none."""
        options = [option for option in self._requests() if not kinds or option[1].func.__name__ in kinds]
        if not options:
            return None

        weights, requests = zip(*options, strict=True)
        return self.rng.choices(requests, weights)[0]

    def send(self, request):
        """Guests keep writing, so that hardly two copies have the same content."""
        for volume in self.model.volumes.keys() & request.args:
            if self.rng.random() < 0.8:
                self.model.write(volume, self._changes(self.model.volumes[volume]))

        print(request.func.__name__, *request.args, request.keywords or "")
        started = time.monotonic()
        result = request()
        print(f"  {result or 'done'} after {time.monotonic() - started:.0f} s")

    def send_some(self, *kinds):
        """Send one request of each kind that is possible, in a random order."""
        for kind in self.rng.sample(kinds, len(kinds)):
            if request := self.choose(kind):
                self.send(request)

    def _requests(self):
        """Yield each kind of request with its weight and random arguments."""
        model, rng = self.model, self.rng

        if len(model.volumes) < 2:
            yield 4, self._creation()
        if model.volumes:
            yield from self._volume_requests(rng.choice(list(model.volumes)))

        if model.snapshots:
            snapshot = rng.choice(list(model.snapshots))
            yield 3, partial(model.back_up, snapshot, incremental=rng.random() < 0.25)
            yield 1, partial(model.delete_snapshot, snapshot)
            yield from self._clones(snapshot, model.snapshots[snapshot].state)

        if backups := [id for id, backup in model.backups.items() if backup.target == model.target]:
            backup = rng.choice([backups[-1], rng.choice(backups)])
            yield 3, partial(model.delete_backup, backup, project=rng.choice(PROJECTS))

        if model.good_backups:
            yield from self._backup_requests(rng.choice(model.good_backups))

    def _creation(self):
        rng = self.rng
        encrypted_type = self._any_type()
        [backend] = rng.choices(self.model.backends, (2, 1, 3) if encrypted_type else (3, 2, 2))
        size = MAX_GIB if rng.random() < 0.15 else 1
        return partial(self.model.create, backend, encrypted_type, size=size, is_bootable=rng.random() < 0.5)

    def _volume_requests(self, volume):
        model = self.model
        state = model.volumes[volume]
        has_backup = any(model.backups[id].volume == volume for id in model.good_backups)
        can_continue = model.has_usable_parent(volume)
        snapshots = [model.snapshots[id] for id in model.snapshots_of(volume)]

        yield 1 if has_backup else 6, partial(model.back_up, volume)
        yield 0.5, partial(model.back_up_simultaneously, volume)
        yield 0.5, partial(model.delete_volume, volume)
        yield from self._clones(volume, state)

        if has_backup:
            yield 6 if can_continue else 2, partial(model.back_up, volume, incremental=True)
        if state.size < MAX_GIB:
            yield 1, partial(model.extend, volume)
        if not state.is_file:
            yield 1 if snapshots else 2.5, partial(model.snapshot, volume)
        if snapshots and snapshots[-1].state.size == state.size:
            yield 4, partial(model.revert, volume)

        # Cinder transfers no encrypted volume at this API version, and an encrypted type names no backend to move to.
        if not state.encrypted_type:
            yield 1, partial(model.transfer, volume)
        if not state.encrypted_type and not snapshots:
            others = [backend for backend in model.backends if backend != state.backend]
            yield 1, partial(model.move, volume, self.rng.choice(others))

    def _clones(self, source, state):
        if len(self.model.volumes) < MAX_VOLUMES:
            yield 1.5, partial(self.model.clone, source, added_gib=self._added_gib(state))

    def _backup_requests(self, backup):
        model, rng = self.model, self.rng
        source = model.backups[backup].state

        yield 1, partial(model.import_again, backup)
        if model.volumes:
            yield 3, partial(model.restore, backup, rng.choice(list(model.volumes)))

        if len(model.volumes) < MAX_VOLUMES:
            encrypted_type = source.encrypted_type if rng.random() < 0.7 else self._any_type()
            destination = (rng.choice(model.backends), encrypted_type)
            yield 3, partial(model.restore_as_new, backup, *destination, added_gib=self._added_gib(source))

    def _any_type(self):
        return self.rng.choice(ENCRYPTED_TYPES) if self.rng.random() < self._encrypted_share else None

    def _added_gib(self, state):
        return int(state.size < MAX_GIB and self.rng.random() < 0.25)

    def _changes(self, state):
        """A discarded block of an encrypted volume has no defined content."""
        discards, writes = (0, 4) if state.encrypted_type else (len(state.content) // 4, 60)

        discarded = self.rng.sample(sorted(state.content), discards)
        written = self.rng.sample(range(state.size * OBJECTS), writes)
        return dict.fromkeys(discarded) | {number: self.rng.getrandbits(32) for number in written}


def _fill_target(generator):
    """The test cannot fill an export."""
    if generator.model.target != CEPH_TARGET:
        _fill_backend(generator)
        return

    with disturbances.full_target(generator.model):
        generator.send_some("back_up", "restore", "restore_as_new")
        generator.send(partial(generator.model.delete_backup, generator.model.good_backups[-1]))


def _fill_backend(generator):
    """Delete a new volume and its snapshot from a full pool."""
    model = generator.model
    volume = model.create(model.backends[0])
    generator.send(partial(model.snapshot, volume))

    with model.storage.filled(model.backends[0]):
        model.delete_volume(volume)


def _stop_ceph(generator):
    model = generator.model

    disturbances.while_ceph_is_stopped(model, partial(model.back_up, generator.rng.choice(list(model.volumes))))
    generator.send_some("back_up", "restore")


def _change_target(generator):
    with disturbances.other_target(generator.model):
        generator.send_some("back_up", "restore", "restore_as_new")
    generator.send_some("back_up")


def _change_key(generator):
    disturbances.change_key(generator.model)
    generator.send_some("back_up", "restore")


DISTURBANCES = (_fill_target, _stop_ceph, _change_target, _change_key, _fill_backend)
