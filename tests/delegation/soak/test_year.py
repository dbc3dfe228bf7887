"""A simulated year of one node: key rotations, retention, sweeps, monthly restarts and a restore."""

from datetime import UTC, datetime, timedelta

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.core.errors import RefusedError
from moorage.delegation.backup import create_backup, restore_backup
from moorage.delegation.maintenance import maintain
from moorage.delegation.master_key import MasterKey
from moorage.delegation.master_key_rotation import add_key, rotate
from moorage.delegation.models import utcnow

pytestmark = [pytest.mark.soak, pytest.mark.timeout(0)]

DAY, RETENTION, RESTORE_MONTH = 86400, 45, 7
LIMITS = {"token_rate_limit": {"burst": 10_000, "per_minute": 10_000}}


async def redeem(service, grant):
    """With a JWT-SVID, because OpenSSL checks certificates against the real clock."""
    return await service.redeem(grant, assertion=service.assertion("heat"))


class Workload:
    """Each day adds a grant that is deleted a week later, one that expires, and a refused deletion."""

    def __init__(self):
        self.user, self.live, self.ended, self.key_ids = static_user("alice"), [], [], set()

    async def day(self, service):
        self.live.append(await service.grant(self.user))
        self.ended.append(await service.grant(self.user, expires_at=(utcnow() + timedelta(hours=1)).isoformat()))
        assert (await service.delete(self.live[-1], token="bob")).status == 404
        if len(self.live) > 7:
            self.ended.append(self.live.pop(0))
            assert (await service.delete(self.ended[-1], token=self.user.token)).status == 204
        for grant in self.live:
            assert (await redeem(service, grant)).token
        self.key_ids.add((await service.ctx.keys.get("default")).primary.kid)

    async def assert_ended_grants_fail(self, service):
        for grant in self.ended:
            assert (await redeem(service, grant)).error in ((400, "invalid_grant"), (403, "grant_disabled"))


async def usage(service):
    files = list(service.ctx.config.delegation.audit_directory.iterdir())
    return {
        "audit bytes": sum(path.stat().st_size for path in files),
        "audit files": len(files),
        "index bytes": next(path.stat().st_size for path in files if path.name == ".index"),
        "store bytes": sum([len(entry.key) + len(entry.value) async for entry in service.ctx.store.snapshot()]),
    }


async def test_disk_use_is_bounded_and_no_revoked_grant_works(tmp_path, time_machine, advance):
    time_machine.move_to(datetime(2030, 1, 1, 12, tzinfo=UTC), tick=True)
    workload, storage, history = Workload(), {"path": "first.db"}, []

    def start():
        options = {"audit_retention_days": RETENTION}
        return running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone(), delegation=options, storage=storage)

    async with start() as service:
        await service.register(jwt=True, delegation=LIMITS)
        client_ids, lasting = service.client_ids, await service.grant(workload.user)
    for month in range(12):
        async with start() as service:
            service.client_ids, config = client_ids, service.ctx.config
            await create_backup(config, tmp_path / f"{month}.backup")
            if month % 6 == 1:  # the restore then reads a backup and events of different master keys
                add_key(config.storage.master_key_file)
                master_key = MasterKey(config.storage.master_key_file)
                assert await rotate(service.ctx.store, master_key, service.ctx.audit) == 1
            for _ in range(31):
                await workload.day(service)
                advance(DAY)
                await maintain(service.ctx)
            history.append(await usage(service))
        if month == RESTORE_MONTH:
            storage["path"], logs = "restored.db", [config.delegation.audit_directory]
            target = config.storage.model_copy(update={"path": tmp_path / storage["path"]})
            config = config.model_copy(update={"storage": target})
            with pytest.raises(RefusedError, match="audit_retention_days has deleted"):
                await restore_backup(config, tmp_path / f"{month - 1}.backup", logs)
            replayed = await restore_backup(config, tmp_path / f"{month}.backup", logs)
            assert replayed.counts["grants deleted"] == 7
            workload.live.clear()  # they are newer than the backup
            advance(60)  # JWT-SVIDs from before the restore are refused

    async with start() as service:
        await workload.assert_ended_grants_fail(service)
        assert (await redeem(service, lasting)).token
        oldest = datetime.fromisoformat((await service.events())[0]["eventTime"])
    assert (utcnow().date() - oldest.date()).days == RETENTION
    assert len(workload.key_ids) >= 5
    for name, early in history[2].items():
        assert history[-1][name] <= early * 1.1, (name, history)
