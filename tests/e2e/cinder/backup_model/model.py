"""Send requests to Cinder, and remember the content that each volume, snapshot and backup must have.

The rules:

- A request that nothing disturbs succeeds, unless it is an incremental backup without a usable parent.
- Every backup that was `available` stays so until it is deleted, and restores with the right content.
- The audit names whatever the storage holds beyond the available volumes and backups, and doubts nothing that is whole.
- A deletion finishes if it is repeated, and leaves no data, even in a full pool.
- A restore that cannot succeed leaves its destination unchanged, and gives its owner the reason.
- An `available` volume is what its record says. It has that size and its image metadata, it is encrypted if its type
  is, and it opens in the format that a hypervisor is told.
- An interrupted or simultaneous request ends in a state that the owner can act on.
"""

import asyncio
import contextlib
import time
import uuid
from concurrent.futures import ThreadPoolExecutor

from tests.e2e.cinder.backup_model.audit import check_audit
from tests.e2e.cinder.backup_model.client import GONE, PROJECTS, TENANT, Client, Refused
from tests.e2e.cinder.backup_model.state import Backup, Snapshot, Volume
from tests.e2e.cinder.backup_model.storage import OBJECTS, Storage, backend_of, checksums_of, image_of
from tests.e2e.cinder.containers import BACKUP, Container
from tests.e2e.cinder.deployment import session
from tests.real.process import poll


class Model:
    """`target` is the store of the backups. With `kill`, a request's service is killed once it changes the storage."""

    def __init__(self, deployment, backends, target):
        self.deployment = deployment
        self.backends = backends
        self.target = target
        self.clients = {project: Client(deployment, project) for project in PROJECTS}
        self.api = self.clients[TENANT]
        self.storage = Storage(deployment)

        self.volumes = {}
        self.snapshots = {}
        self.backups = {}
        self.clone_sources = set()
        """The images that may outlast their volumes, until their clones are deleted too."""
        self.is_target_full = False
        self.violations = []
        self.kills = 0

        self._earlier_names = self._stored_names()
        self._earlier_volumes = {item["id"] for item in self.api.list("volume")}

    @property
    def good_backups(self):
        return [id for id, backup in self.backups.items() if backup.is_good]

    def create(self, backend, encrypted_type=None, *, size=1, is_bootable=False):
        id = self._request_volume(Volume(backend, size, encrypted_type))
        assert self.api.outcome("volume", id) == "available"

        if is_bootable:
            self.volumes[id].image_metadata = {"image_id": str(uuid.uuid4()), "hw_disk_bus": "scsi"}
            self.api.act(id, "os-set_image_metadata", metadata=self.volumes[id].image_metadata)
            self.api.act(id, "os-set_bootable", bootable=True)
        return id

    def clone(self, source, *, added_gib=0):
        """`source` is a volume or a snapshot."""
        snapshot = self.snapshots.get(source)
        volume = snapshot.volume if snapshot else source
        state = snapshot.state if snapshot else self.volumes[volume]
        state = state.copy(size=state.size + added_gib, project=self.volumes[volume].project, moves=0)

        origin = {"snapshot_id" if snapshot else "source_volid": source}
        id = self.clients[state.project].create("volume", size=state.size, **origin)
        assert self.api.outcome("volume", id) == "available"

        self.volumes[id] = state
        self.clone_sources.add(image_of(self.api.show("volume", volume)))
        self._check(id, "a clone")
        return id

    def write(self, volume, changes):
        state = self.volumes[volume]
        write = self.storage.write_encrypted if state.encrypted_type else self.storage.write
        write(self.api.show("volume", volume), changes)

        state.content = {number: seed for number, seed in (state.content | changes).items() if seed is not None}

    def extend(self, volume):
        self.volumes[volume].size += 1
        self.api.act(volume, "os-extend", new_size=self.volumes[volume].size)

        assert self.api.outcome("volume", volume) == "available"
        self._check(volume, "an extension")

    def snapshot(self, volume):
        state = self.volumes[volume]
        id = self.clients[state.project].create("snapshot", volume_id=volume)
        assert self.api.outcome("snapshot", id) == "available"

        self.snapshots[id] = Snapshot(volume, state.copy())
        return id

    def snapshots_of(self, volume):
        return [id for id, snapshot in self.snapshots.items() if snapshot.volume == volume]

    def revert(self, volume):
        """Cinder reverts only to the latest snapshot, and only if the volume still has its size."""
        snapshot = self.snapshots_of(volume)[-1]
        self.clients[self.volumes[volume].project].act(volume, "revert", snapshot_id=snapshot)

        assert (self.api.outcome("volume", volume), self.api.outcome("snapshot", snapshot)) == ("available",) * 2
        self.volumes[volume].content = self.snapshots[snapshot].state.content

    def transfer(self, volume):
        state = self.volumes[volume]
        [receiver] = set(PROJECTS) - {state.project}

        offer = self.clients[state.project].call("POST", "/volume-transfers", {"transfer": {"volume_id": volume}})
        acceptance = {"accept": {"auth_key": offer["transfer"]["auth_key"]}}
        self.clients[receiver].call("POST", f"/volume-transfers/{offer['transfer']['id']}/accept", acceptance)

        assert self.api.outcome("volume", volume) == "available"
        state.project = receiver

    def move(self, volume, backend, *, kill=False):
        state = self.volumes[volume]
        interrupt = self._interrupter(kill, state.backend, backend)
        self.api.act(volume, "os-retype", new_type=backend, migration_policy="on-demand")

        if interrupt("volume", volume):
            del self.volumes[volume]  # it needs an administrator, so the audit must name it
            return

        assert self.api.outcome("volume", volume) == "available"
        assert backend_of(self.api.show("volume", volume)) == backend
        state.backend = backend
        state.moves += 1

    def back_up(self, source, *, incremental=False, kill=False):
        """`source` is a volume or a snapshot. Either backup gets the volume's current metadata."""
        snapshot = self.snapshots.get(source)
        volume = snapshot.volume if snapshot else source
        state = self.volumes[volume].copy(content=(snapshot.state if snapshot else self.volumes[volume]).content)
        may_fail = kill or self.is_target_full or (incremental and not self.has_usable_parent(volume))

        interrupt = self._interrupter(kill, BACKUP, self.target)
        fields = {"volume_id": volume, "snapshot_id": snapshot and source, "incremental": incremental}
        try:
            id = self.clients[state.project].create("backup", **fields)
        except Refused as refusal:
            self.expect(may_fail, f"backup of {source} was refused: {refusal}")
            return None
        interrupt("backup", id)

        succeeded = self.api.outcome("backup", id) == "available"
        self.expect(succeeded or may_fail, f"backup {id} failed: {self.api.show('backup', id)['fail_reason']}")
        assert self.api.outcome("snapshot" if snapshot else "volume", source) == "available"

        self.backups[id] = Backup(volume, state, self.target, succeeded, is_of_snapshot=bool(snapshot))
        return id

    def back_up_simultaneously(self, volume, count=3):
        """Cinder may refuse or fail all but one."""
        state = self.volumes[volume].copy()

        def request(_):
            with contextlib.suppress(Refused):
                return self.clients[state.project].create("backup", volume_id=volume)

        with ThreadPoolExecutor(count) as pool:
            accepted = list(filter(None, pool.map(request, range(count))))

        for id in accepted:
            self.backups[id] = Backup(volume, state, self.target, self.api.outcome("backup", id) == "available")

        self.expect(not set(accepted).isdisjoint(self.good_backups), f"no backup of {volume} succeeded")
        assert self.api.outcome("volume", volume, limit=60) == "available"

    def has_usable_parent(self, volume):
        """Whether any backup that Cinder could choose is usable. Ceph compares two snapshots of one RBD image."""
        state = self.volumes[volume]
        backups = [self.backups[id] for id in self.good_backups]
        earlier = [item for item in backups if (item.volume, item.state.project) == (volume, state.project)]
        if not earlier:
            return False

        # A backup of a snapshot counts as being as old as that snapshot, so Cinder can choose an earlier backup.
        has_snapshot_backup = any(backup.is_of_snapshot for backup in earlier)
        parents = earlier if has_snapshot_backup else earlier[-1:]
        if any(parent.target != self.target for parent in parents):
            return False

        if self.target.startswith("nfs-"):
            is_growing_file = state.is_file and state.encrypted_type
            return not is_growing_file and all(parent.state.size == state.size for parent in parents)
        return earlier[-1].state.moves == state.moves and not state.is_file and not has_snapshot_backup

    def import_again(self, backup):
        """Lose the backup's record, as an older database has, and import it from its export."""
        owner = self.clients[self.backups[backup].state.project]
        exported = owner.call("GET", f"/backups/{backup}/export_record")

        async def forget():
            async with session(self.deployment) as api:
                (await api.sql())(f"DELETE FROM backups WHERE id = '{backup}'")

        asyncio.run(forget())
        owner.call("POST", "/backups/import_record", exported)
        assert self.api.outcome("backup", backup) == "available"

    def restore(self, backup, volume, *, kill=False):
        state = self.volumes[volume]
        if state.size < self.backups[backup].state.size:
            self._check_too_small(backup, volume)
            return

        kill = kill and self._fits(backup, state)
        interrupt = self._interrupter(kill, BACKUP, state.backend)
        self.clients[state.project].restore(backup, volume)
        interrupt("volume", volume)

        self._check_restore(backup, volume, may_fail=kill)

    def restore_as_new(self, backup, backend, encrypted_type=None, *, added_gib=0, kill=False):
        source = self.backups[backup].state
        state = Volume(backend, source.size + added_gib, encrypted_type, project=source.project)

        kill = kill and self._fits(backup, state)
        container = kill and Container(self.deployment, BACKUP)
        id = self._request_volume(state, backup_id=backup)

        def has_started():
            return self.api.show("backup", backup)["status"] == "restoring" or self.api.has_settled("volume", id)

        if kill:
            poll(has_started, what="the restore", interval=0.1)
            self._kill(container)

        self._check_restore(backup, id, may_fail=kill)
        return id

    def delete_snapshot(self, id):
        self._delete("snapshot", id)
        del self.snapshots[id]

    def delete_volume(self, id, *, kill=False):
        for snapshot in self.snapshots_of(id):
            self.delete_snapshot(snapshot)

        backend = self.volumes.pop(id).backend
        image = image_of(self.api.show("volume", id))
        self._delete("volume", id, self._interrupter(kill, backend, backend))

        is_kept = image in self.storage.names(backend) - self.clone_sources
        self.expect(not is_kept, f"deleted volume {id} keeps its image")

    def delete_backup(self, id, *, project=TENANT, kill=False):
        """Cinder may refuse a backup that has incremental ones."""
        try:
            self._delete("backup", id, self._interrupter(kill, BACKUP, self.target), project)
        except Refused as refusal:
            self.expect(id != list(self.backups)[-1], f"the newest backup cannot be deleted: {refusal}")
        else:
            del self.backups[id]

    def restore_and_delete_backups(self):
        """Take the target's backups newest first, so that each must also survive the deletion of all later ones."""
        for id, backup in reversed(list(self.backups.items())):
            if backup.target != self.target:
                continue

            if backup.is_good:
                backend = backup.state.backend if backup.state.encrypted_type else self.backends[0]
                restored = self.restore_as_new(id, backend, backup.state.encrypted_type)
                if restored in self.volumes:
                    self.delete_volume(restored)

            self.delete_backup(id, project=backup.state.project)

    def finish(self):
        """Check every rule, and delete everything."""
        leftovers = check_audit(self)

        for volume in list(self.volumes):
            self._check(volume, "the sequence")
            if volume in self.volumes:
                self.delete_volume(volume)
        self.restore_and_delete_backups()

        # The image of a volume that needs an administrator can still need its source.
        kept_sources = self.clone_sources if leftovers else set()
        left = {name for _, name in self.new_names() - leftovers if name.removesuffix(".deleted") not in kept_sources}
        self.expect(not left, f"deleting everything leaves {sorted(left)}")
        assert not self.violations, "\n".join(self.violations)

    def new_records(self):
        """The records of this sequence's volumes, also those that Cinder has created for a move."""
        return {item["id"]: item for item in self.api.list("volume") if item["id"] not in self._earlier_volumes}

    def new_names(self):
        """The store and the name of each image or file that this sequence has added."""
        return self._stored_names() - self._earlier_names

    def expect(self, holds, violation):
        if not holds:
            print(f"  VIOLATION: {violation}")
            self.violations.append(violation)

    def _request_volume(self, state, **fields):
        """An encrypted type names no backend, so the other backends are disabled until the volume is placed."""
        others = [f"cinder@{name}" for name in self.backends if name != state.backend] if state.encrypted_type else []

        def switch(action):
            for host in others:
                self.api.call("PUT", f"/os-services/{action}", {"host": host, "binary": "cinder-volume"})

        switch("disable")
        fields |= {"size": state.size, "volume_type": state.encrypted_type or state.backend}
        id = self.clients[state.project].create("volume", **fields)
        poll(lambda: self.api.show("volume", id)["os-vol-host-attr:host"], what="the placement", interval=0.2)
        switch("enable")

        self.volumes[id] = state
        return id

    def _is_reachable(self, backup):
        """The Ceph user may read both pools, but the service mounts only one export."""
        return self.backups[backup].target == self.target or not self.target.startswith("nfs-")

    def _fits(self, backup, state):
        return self._is_reachable(backup) and self.backups[backup].state.layout == state.layout

    def _check_too_small(self, backup, volume):
        with contextlib.suppress(Refused):
            self.api.restore(backup, volume)
            self.expect(False, f"the API restores backup {backup} into the smaller volume {volume}")

        assert (self.api.outcome("volume", volume), self.api.outcome("backup", backup)) == ("available",) * 2

    def _check_refusal(self, backup, volume):
        status = self.api.show("volume", volume)["status"]
        self.expect(status == "error_restoring", f"volume {volume} is {status}, although backup {backup} does not fit")

        messages = self.clients[self.volumes[volume].project].messages(volume)
        self.expect(any("nothing was written" in text for text in messages), f"volume {volume} gets no reason")

        self.api.act(volume, "os-reset_status", status="available")
        self._check(volume, "a restore that cannot succeed")

    def _check_restore(self, backup, volume, *, may_fail):
        succeeded = self.api.outcome("volume", volume) == "available"
        assert self.api.outcome("backup", backup) == "available"

        state = self.volumes[volume]
        if not self._fits(backup, state):
            self._check_refusal(backup, volume)
            return

        if not succeeded:
            self.expect(may_fail, f"available backup {backup} does not restore")
            self.delete_volume(volume)
            return

        # A larger plain volume can keep its data beyond the end of the backup.
        source = self.backups[backup].state
        beyond = {number: seed for number, seed in state.content.items() if number >= source.size * OBJECTS}
        is_kept = beyond and not state.encrypted_type and self._holds(volume, source.content | beyond)

        state.content = source.content | (beyond if is_kept else {})
        state.image_metadata = source.image_metadata or state.image_metadata
        self._check(volume, f"the restore of backup {backup}")

    def _check(self, volume, cause):
        """Compare a volume with the model. A wrong one is deleted, so that it causes no further violation."""
        state = self.volumes[volume]
        record = self.api.show("volume", volume)
        rules = {
            "size": record["size"] == state.size,
            "encryption": record["encrypted"] == bool(state.encrypted_type),
            "image metadata": record.get("volume_image_metadata", {}) == state.image_metadata,
            "boot flag": record["bootable"] == "true" or not state.image_metadata,
            "data": self._holds(volume, state.content),
        }

        if wrong := [name for name, holds in rules.items() if not holds]:
            self.expect(False, f"after {cause}, volume {volume} has the wrong {' and '.join(wrong)}")
            self.delete_volume(volume)

    def _holds(self, volume, content):
        """Whether a guest would find this content, on a disk of the recorded size."""
        record = self.api.show("volume", volume)
        if not self.volumes[volume].encrypted_type:
            return self.storage.checksums(record) == checksums_of(content, record["size"])

        return self.storage.decrypts_to(record, self.api.format_for_hypervisor(volume), content)

    def _delete(self, kind, id, interrupt=None, project=TENANT):
        """Ceph keeps an image open for 30 seconds after its client was killed, so a deletion may need repeating."""
        for attempt in range(4):
            self.clients[project].call("DELETE", f"/{kind}s/{id}")
            if interrupt and attempt == 0:
                interrupt(kind, id)
            if self.api.outcome(kind, id) == GONE:
                return

        raise AssertionError(f"a repeated deletion does not finish: {self.api.show(kind, id)}")

    def _interrupter(self, kill, service, store):
        """Return a function to call after the request, which returns whether it has killed the service."""
        if not kill:
            return lambda _kind, _id: False

        container = Container(self.deployment, service)
        before = self.storage.state(store)

        def interrupt(kind, id):
            deadline = time.monotonic() + 10  # overwriting existing objects changes no listing
            while self.storage.state(store) == before and time.monotonic() < deadline:
                if self.api.has_settled(kind, id):
                    return False

            self._kill(container)
            return True

        return interrupt

    def _kill(self, container):
        container.kill()
        self.kills += 1
        print(f"  killed the {container.name} service")

    def _stored_names(self):
        return {(store, name) for store in (*self.backends, self.target) for name in self.storage.names(store)}
