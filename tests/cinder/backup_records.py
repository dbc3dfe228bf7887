"""Stand-ins for the parts of Cinder that the guards of both backup targets use."""

import datetime
import sys
from dataclasses import dataclass, field, replace
from types import SimpleNamespace

from moorage.cinder.scripts.patches import backup_refusals

START = datetime.datetime(2020, 1, 1, tzinfo=datetime.UTC)


class Refused(Exception):
    def __init__(self, reason):
        super().__init__(reason)


@dataclass
class Backup:
    id: str
    volume_id: str = "v"
    container: str | None = "backups"
    status: str = "available"
    service: str | None = None
    service_metadata: str | None = None
    snapshot_id: str | None = None
    parent: Backup | None = None
    created_at: datetime.datetime = START
    deleted: bool = False
    saves: int = 0

    @property
    def parent_id(self):
        return self.parent and self.parent.id

    def save(self):
        self.saves += 1

    def obj_clone(self):
        return replace(self)


@dataclass
class Database:
    backups: list = field(default_factory=list)
    messages: list = field(default_factory=list)
    """The volume and the refusal of each user message."""

    def add(self, id, **fields):
        self.backups.append(Backup(id, **fields))
        return self.backups[-1]

    def get_all(self, read_deleted, filters):
        shows_deleted = {"yes": True, "no": False}[read_deleted]
        visible = [backup for backup in self.backups if shows_deleted or not backup.deleted]
        return [backup for backup in visible if all(getattr(backup, key) == filters[key] for key in filters)]

    def create_message(self, _context, _action, resource_uuid, detail):
        [refusal] = [refusal for refusal in backup_refusals.Refusal if refusal.detail == detail]
        self.messages.append((resource_uuid, refusal))


def install(monkeypatch, **modules):
    """Provide Cinder's modules and these, whose names have `__` for each dot. Return the database."""
    database = Database()
    modules |= {
        "cinder__context": {"get_admin_context": lambda read_deleted="no": read_deleted},
        "cinder__objects": {"BackupList": database},
        "cinder__exception": {"InvalidBackup": Refused},
        "cinder__utils": {"tpool_wrap": lambda value: value},
        "cinder__message__api": {"API": lambda: SimpleNamespace(create=database.create_message)},
        "cinder__message__message_field": {"Action": SimpleNamespace(BACKUP_RESTORE="restore")},
    }

    for name, members in modules.items():
        monkeypatch.setitem(sys.modules, name.replace("__", "."), SimpleNamespace(**members))
    return database
