"""A node with a static Keystone, and a backup to restore against its audit log."""

from dataclasses import dataclass
from pathlib import Path

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.core.errors import RefusedError
from moorage.delegation.audit.reader import read_events
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.config import Config
from moorage.delegation.context import open_context
from moorage.delegation.master_key import MasterKey

ALICE = static_user("alice")


def node(tmp_path, directory="audit", **options):
    options["audit_directory"] = tmp_path / directory
    return running_service(STATIC_CLOUD, tmp_path / "service", facts=StaticKeystone(), delegation=options)


@dataclass
class Backup:
    """A backup with one grant. `log` is the file that holds the grant's later deletion."""

    config: Config
    file: Path
    grant: dict
    log: Path | None = None

    @classmethod
    async def take(cls, service):
        await service.register()
        backup = cls(service.ctx.config, service.directory / "backup", await service.grant(ALICE))
        await create_backup(backup.config, backup.file)
        return backup

    @property
    def directory(self):
        return self.config.delegation.audit_directory

    @property
    def target(self):
        storage = self.config.storage.model_copy(update={"path": self.file.with_name("restored.db")})
        return self.config.model_copy(update={"storage": storage})

    @property
    def audit_key(self):
        return MasterKey(self.config.storage.master_key_file).audit_key

    def events(self):
        return list(read_events([self.directory], self.audit_key))

    async def assert_replayed(self, *directories):
        await restore_backup(self.target, self.file, directories or [self.directory])
        async with open_context(self.target) as ctx:
            assert await ctx.grants.get(self.grant["id"]) is None

    async def assert_refused(self, message, *directories):
        before = set(self.directory.rglob("*"))
        with pytest.raises(RefusedError, match=message):
            await restore_backup(self.target, self.file, directories or [self.directory])
        assert not self.target.storage.path.exists()
        assert set(self.directory.rglob("*")) == before
