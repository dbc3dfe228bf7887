"""Send requests to Cinder, and remember the content that each volume, snapshot and backup must have.

The rules:

- A request that nothing interrupts succeeds, unless it is an incremental backup without a usable parent.
- Every backup that was `available` stays so until it is deleted, and restores with the right content.
- The audit names whatever the storage holds beyond the available volumes and backups, and doubts no good backup.
- A deletion finishes if it is repeated, and leaves no data, even in a full pool.
- A restore that cannot succeed leaves its destination unchanged, and gives its owner the reason.
- An `available` volume is encrypted if its type is, and opens in the format that a hypervisor is told.
- An interrupted or simultaneous request ends in a state that the owner can act on.
"""

import contextlib
import json
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass

from tests.e2e.cinder.backup_model.client import GONE, TENANT, Client, Refused
from tests.e2e.cinder.backup_model.storage import Storage, backend_of, checksums_of, image_of
from tests.e2e.cinder.containers import BACKUP, Container
from tests.real.process import poll


@dataclass
class Volume:
    backend: str
    content: dict
    moves: int = 0
    encrypted_type: str | None = None

    @property
    def layout(self):
        """A restore needs the same layout. Only an encrypted volume has another format on NFS than on Ceph."""
        return self.encrypted_type and (self.encrypted_type, self.backend.startswith("nfs-"))


@dataclass
class Copy:
    """A snapshot or a backup. A backup that has failed has no content."""

    volume: str
    content: dict | None
    moves: int = 0
    is_of_snapshot: bool = False
    layout: tuple | None = None


class Model:
    """`target` is the store of the backups. With `kill`, a request's service is killed once it changes the storage."""

    def __init__(self, deployment, backends, target):
        self.deployment = deployment
        self.backends = backends
        self.target = target
        self.api = Client(deployment, TENANT)
        self.other_project = Client(deployment, "admin")
        self.storage = Storage(deployment)

        self.volumes = {}
        self.snapshots = {}
        self.backups = {}
        self.violations = []
        self.kills = 0

        self._earlier_names = self._stored_names()
        self._earlier_volumes = {item["id"] for item in self.api.list("volume")}
        self._named_leftovers = set()
        self._is_target_full = False

    @property
    def good_backups(self):
        return [id for id, backup in self.backups.items() if backup.content is not None]

    def create(self, backend, encrypted_type=None):
        id = self._request_volume(backend, encrypted_type)
        assert self.api.outcome("volume", id) == "available"
        return id

    def write(self, volume, changes):
        write = self.storage.write_encrypted if self.volumes[volume].encrypted_type else self.storage.write
        write(self.api.show("volume", volume), changes)

        merged = self.volumes[volume].content | changes
        self.volumes[volume].content = {number: seed for number, seed in merged.items() if seed is not None}

    def snapshot(self, volume):
        id = self.api.create("snapshot", volume_id=volume)
        assert self.api.outcome("snapshot", id) == "available"

        self.snapshots[id] = Copy(volume, self.volumes[volume].content)
        return id

    def back_up(self, source, *, incremental=False, kill=False):
        """`source` is a volume or a snapshot."""
        snapshot = self.snapshots.get(source)
        volume = snapshot.volume if snapshot else source
        content = (snapshot or self.volumes[volume]).content
        may_fail = kill or self._is_target_full or (incremental and not self.has_usable_parent(volume))

        interrupt = self._interrupter(kill, BACKUP, self.target)
        try:
            id = self.api.create("backup", volume_id=volume, snapshot_id=snapshot and source, incremental=incremental)
        except Refused as refusal:
            self._expect(may_fail, f"backup of {source} was refused: {refusal}")
            return None
        interrupt("backup", id)

        succeeded = self.api.outcome("backup", id) == "available"
        self._expect(succeeded or may_fail, f"backup {id} failed: {self.api.show('backup', id)['fail_reason']}")
        assert self.api.outcome("snapshot" if snapshot else "volume", source) == "available"

        state = self.volumes[volume]
        self.backups[id] = Copy(volume, content if succeeded else None, state.moves, bool(snapshot), state.layout)
        return id

    def back_up_simultaneously(self, volume, count=3):
        """Cinder may refuse or fail all but one."""

        def request(_):
            with contextlib.suppress(Refused):
                return self.api.create("backup", volume_id=volume)

        with ThreadPoolExecutor(count) as pool:
            accepted = list(filter(None, pool.map(request, range(count))))

        state = self.volumes[volume]
        for id in accepted:
            content = state.content if self.api.outcome("backup", id) == "available" else None
            self.backups[id] = Copy(volume, content, state.moves, layout=state.layout)

        self._expect(not set(accepted).isdisjoint(self.good_backups), f"no backup of {volume} succeeded")
        assert self.api.outcome("volume", volume, limit=60) == "available"

    @contextlib.contextmanager
    def full_target(self):
        """The target must be a Ceph pool."""
        with self.storage.filled(self.target):
            self._is_target_full = True
            yield
            self._is_target_full = False

    def restore(self, backup, volume, *, kill=False):
        interrupt = self._interrupter(kill, BACKUP, self.volumes[volume].backend)
        self.api.restore(backup, volume)
        interrupt("volume", volume)

        self._check_restore(backup, volume, may_fail=kill)

    def restore_as_new(self, backup, backend, encrypted_type=None, *, kill=False):
        container = kill and Container(self.deployment, BACKUP)
        id = self._request_volume(backend, encrypted_type, backup_id=backup)

        if kill:
            poll(lambda: self.api.show("backup", backup)["status"] == "restoring", what="the restore", interval=0.1)
            container.kill()
            self.kills += 1

        self._check_restore(backup, id, may_fail=kill)
        return id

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

    def delete_snapshot(self, id):
        self._delete("snapshot", id)
        del self.snapshots[id]

    def delete_volume(self, id, *, kill=False):
        for snapshot in [key for key, item in self.snapshots.items() if item.volume == id]:
            self.delete_snapshot(snapshot)

        backend = self.volumes.pop(id).backend
        image = image_of(self.api.show("volume", id))
        self._delete("volume", id, self._interrupter(kill, backend, backend))
        self._expect(image not in self.storage.names(backend), f"deleted volume {id} keeps its image")

    def delete_backup(self, id, *, from_other_project=False, kill=False):
        """Cinder may refuse a backup that has incremental ones."""
        client = self.other_project if from_other_project else self.api
        try:
            self._delete("backup", id, self._interrupter(kill, BACKUP, self.target), client)
        except Refused as refusal:
            self._expect(id != list(self.backups)[-1], f"the newest backup cannot be deleted: {refusal}")
        else:
            del self.backups[id]

    def finish(self):
        """Check every rule, and delete everything."""
        self._check_audit()

        for volume, state in list(self.volumes.items()):
            self._expect(self._has(volume, state.content), f"volume {volume} has the wrong content")
            self.delete_volume(volume)

        # Newest first, so that each backup must also survive the deletion of all later ones.
        for backup in reversed(list(self.backups)):
            if backup in self.good_backups:
                encrypted_type, is_file = self.backups[backup].layout or (None, False)
                restored = self.restore_as_new(backup, self.backends[-1 if is_file else 0], encrypted_type)
                if restored in self.volumes:
                    self.delete_volume(restored)
            self.delete_backup(backup)

        left = self._stored_names() - self._earlier_names - self._named_leftovers
        self._expect(not left, f"deleting everything leaves {sorted(left)}")
        assert not self.violations, "\n".join(self.violations)

    def _request_volume(self, backend, encrypted_type, **fields):
        """An encrypted type names no backend, so the other backends are disabled until the volume is placed."""
        others = [f"cinder@{name}" for name in self.backends if name != backend] if encrypted_type else []

        def switch(action):
            for host in others:
                self.api.call("PUT", f"/os-services/{action}", {"host": host, "binary": "cinder-volume"})

        switch("disable")
        id = self.api.create("volume", size=1, volume_type=encrypted_type or backend, **fields)
        poll(lambda: self.api.show("volume", id)["os-vol-host-attr:host"], what="the placement", interval=0.2)
        switch("enable")

        self.volumes[id] = Volume(backend, {}, encrypted_type=encrypted_type)
        return id

    def _check_refusal(self, backup, volume):
        status = self.api.show("volume", volume)["status"]
        self._expect(status == "error_restoring", f"volume {volume} is {status}, although backup {backup} does not fit")
        is_explained = any("nothing was written" in message for message in self.api.messages(volume))
        self._expect(is_explained, f"the owner of volume {volume} gets no reason")

        self.api.act(volume, "os-reset_status", status="available")
        if not self._has(volume, self.volumes[volume].content):
            self._expect(False, f"a restore that cannot succeed has changed volume {volume}")
            self.delete_volume(volume)

    def _check_restore(self, backup, volume, *, may_fail):
        succeeded = self.api.outcome("volume", volume) == "available"
        assert self.api.outcome("backup", backup) == "available"

        if self.backups[backup].layout != self.volumes[volume].layout:
            self._check_refusal(backup, volume)
            return

        content = self.backups[backup].content
        if succeeded and self._has(volume, content):
            self.volumes[volume].content = content
            return

        self._expect(not succeeded, f"available backup {backup} restores with the wrong content")
        self._expect(succeeded or may_fail, f"available backup {backup} does not restore")
        self.delete_volume(volume)

    def _check_audit(self):
        poll(lambda: "deleting" not in {item["status"] for item in self._own_volumes()}, what="cleanup", limit=120)
        _, report = self.deployment.openstack.moorage("audit", "--compare-storage", "--stuck-after=1ms")
        reported = json.dumps([(item["object"], item["message"]) for item in report["findings"]])

        results = {check["id"]: check["result"] for check in report["checks"]}
        self._expect(results.get("backups") != "not-checked", f"the audit skips the backups: {report['notSeen']}")
        for backup in self.good_backups:
            self._expect(backup not in reported, f"the audit doubts backup {backup}")

        records = {item["id"]: item for item in self._own_volumes()}
        in_use = {(backend_of(records[id]), image_of(records[id])) for id in self.volumes}
        for store, name in self._stored_names() - self._earlier_names - in_use:
            if store == self.target:
                is_explained = name in reported or any(self._explains(id, name, reported) for id in self.backups)
            else:
                # The finding about an interrupted move covers its copy.
                id = name.removeprefix("volume-")
                moved = (records.get(id, {}).get("migration_status") or "").partition("target:")[2]
                is_explained = (moved or id) in reported
                if is_explained and id in records:
                    self._named_leftovers.add((store, name))

            self._expect(is_explained, f"the audit does not name {store}/{name}")

    def _explains(self, backup, name, reported):
        """On Ceph, the backups of a volume can share an image. `finish` checks that none outlasts them."""
        may_use = backup in name or name.startswith(f"volume-{self.backups[backup].volume}.backup.")
        return may_use and (backup in self.good_backups or backup in reported)

    def has_usable_parent(self, volume):
        """Whether any backup that Cinder could choose is usable. Ceph compares two snapshots of one RBD image."""
        state = self.volumes[volume]
        earlier = [self.backups[id] for id in self.good_backups if self.backups[id].volume == volume]
        if self.target.startswith("nfs-") or not earlier:
            return bool(earlier)

        has_same_image = earlier[-1].moves == state.moves and not state.backend.startswith("nfs-")
        return has_same_image and not any(backup.is_of_snapshot for backup in earlier)

    def _delete(self, kind, id, interrupt=None, client=None):
        """Ceph keeps an image open for 30 seconds after its client was killed, so a deletion may need repeating."""
        for attempt in range(4):
            (client or self.api).call("DELETE", f"/{kind}s/{id}")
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

            container.kill()
            self.kills += 1
            print(f"  killed the {service} service")
            return True

        return interrupt

    def _has(self, volume, content):
        record = self.api.show("volume", volume)
        if not self.volumes[volume].encrypted_type:
            return self.storage.checksums(record) == checksums_of(content)

        return record["encrypted"] and self.storage.decrypts_to(record, self.api.format_for_hypervisor(volume), content)

    def _own_volumes(self):
        listed = self.api.call("GET", "/volumes/detail?all_tenants=1")["volumes"]
        return [item for item in listed if item["id"] not in self._earlier_volumes]

    def _stored_names(self):
        return {(store, name) for store in (*self.backends, self.target) for name in self.storage.names(store)}

    def _expect(self, holds, violation):
        if not holds:
            print(f"  VIOLATION: {violation}")
            self.violations.append(violation)
