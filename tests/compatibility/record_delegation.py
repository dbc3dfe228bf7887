"""Record a delegation store, audit log and backup as release 0.6.0 or a later one writes them.

    .venv/bin/python -m tests.compatibility.record_delegation VERSION

The archive holds `service/`, `backup` and `expected.json`, the records as that release served them. It holds no
certificates, which would expire. Its keys are generated for the fixture and protect nothing.
"""

import asyncio
import json
import os
import subprocess
import sys
import tarfile
import tempfile
from pathlib import Path

from tests.delegation.harness import running_service, spiffe_id
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

import moorage
from moorage.delegation.audit.reader import read_events
from moorage.delegation.backup import create_backup
from moorage.delegation.ec2 import credentials
from moorage.delegation.tokens.validation import validate

ALICE = static_user("alice")
OPTIONS = {"ec2_credentials": True, "grace_period": 0}
"""A grant in its grace period would depend on the time at which the archive is read."""


async def before_backup(service):
    await service.register(delegation={"max_role_ids": ["member", "reader"], "max_grants_per_project": 9})
    for name in ("narrowed", "suspended", "removed"):
        await service.register(name)
    await service.register("magnum", jwt=True, service_types=["compute"], description="Clusters")
    grants = {name: await service.grant(ALICE, description=name) for name in ("kept", "deleted", "demoted")}
    grants |= {name: await service.grant(ALICE, name) for name in ("narrowed", "suspended", "removed")}
    grants["expiring"] = await service.grant(ALICE, roles=[{"name": "reader"}], expires_at="8000-01-01T00:00:00Z")
    grants["limited"] = await service.grant(ALICE, services=["image"])
    claims = await validate(service.ctx, (await service.redeem(grants["kept"])).token, None)
    keys = {name: await credentials.create_credential(service.ctx, claims) for name in ("kept", "deleted")}
    await create_backup(service.ctx.config, Path("backup"))
    return grants, keys


async def after_backup(service, grants, keys):
    await service.delete(grants["deleted"], token=ALICE.token)
    live, service.ctx.keystone.live = service.ctx.keystone.live, set()
    await service.redeem(grants["demoted"])
    service.ctx.keystone.live = live
    await service.set_policy("narrowed", max_role_ids=["reader"])
    await service.update("suspended", enabled=False)
    await service.admin("DELETE", "clients/removed")
    await service.admin("POST", "rotate-signing-key", {})
    claims = await validate(service.ctx, (await service.redeem(grants["kept"])).token, None)
    await credentials.delete_credential(service.ctx, claims, keys["deleted"][0])
    await service.redeem(grants["suspended"], svid=spiffe_id("suspended"))


async def populate():
    def start():
        return running_service(STATIC_CLOUD, Path("service"), facts=StaticKeystone(), delegation=OPTIONS)

    async with start() as service:
        grants, keys = await before_backup(service)
    async with start() as service:
        await after_backup(service, grants, keys)
        await service.events()
        ctx = service.ctx
        return {
            "grant_ids": {name: grant["id"] for name, grant in grants.items()},
            "ec2_keys": keys,
            "grants": (await service.request("GET", "/v4/service-grants", token="system"))["service_grants"],
            "clients": (await service.admin("GET", "clients"))["oauth2_clients"],
            "jwks": (await service.admin("GET", "jwks")).body,
            "entries": {entry.key: entry.value.decode("latin-1") for entry in await ctx.store.scan("", limit=1000)},
            "events": list(read_events([ctx.config.delegation.audit_directory], ctx.master_key.audit_key)),
        }


def record(version, work):
    """Run this file again in `work`, on the source and test harness of a release, and archive what it writes."""
    source = subprocess.check_output(["git", "archive", f"v{version}", "src", "tests"], cwd=Path(__file__).parents[2])
    subprocess.run(["tar", "-x"], input=source, cwd=work, check=True)
    environment = {**os.environ, "PYTHONPATH": f"{work}/src:{work}"}
    subprocess.run([sys.executable, Path(__file__).resolve()], cwd=work, env=environment, check=True)
    with tarfile.open(Path(__file__).with_name(f"delegation-{version}.tar.xz"), "w:xz") as archive:
        for name in ("delegation.conf", "master.key", "password", "delegation.db", "audit"):
            archive.add(work / "service" / name, f"service/{name}")
        for name in ("backup", "expected.json"):
            archive.add(work / name, name)


if __name__ == "__main__":
    if len(sys.argv) == 2:
        with tempfile.TemporaryDirectory(prefix="moorage-fixture-") as directory:
            record(sys.argv[1], Path(directory))
    else:
        assert Path(moorage.__file__).is_relative_to(Path.cwd())
        Path("expected.json").write_text(json.dumps(asyncio.run(populate())))
