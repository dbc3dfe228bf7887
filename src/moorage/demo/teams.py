"""The teams demo: onboard a team with one file, let a role expire, remove the file, and restore it with its volume."""

import asyncio
import contextlib
import os
import textwrap
from dataclasses import dataclass
from datetime import timedelta
from pathlib import Path
from typing import Final

import aiohttp
import yaml

from moorage.app.connection.cluster import kind_named
from moorage.app.machine.prerequisites import DEMO_IMAGES
from moorage.app.resources.status import state_of
from moorage.core.errors import RefusedError
from moorage.core.meta import JsonObject, Key
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.demo import cinder, ldap
from moorage.demo.cloud import SPACE, Cloud, read_example
from moorage.demo.console import Console
from moorage.demo.example_files import example
from moorage.demo.machine import build_images, machine
from moorage.demo.openstack import ADMIN_PASSWORD, Session, log_in
from moorage.demo.runner import MOORAGE, exports
from moorage.demo.servers.ceph import Ceph, ceph
from moorage.demo.servers.ports import free_port
from moorage.demo.servers.slapd import Slapd
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

PROJECTS: Final = kind_named("KeystoneProject").resource
TEAM: Final = Key(SPACE, "delivery")
TEAM_FILE: Final = """\
apiVersion: keystone.openstack.c5c3.io/v1alpha1
kind: KeystoneProject
metadata: {name: delivery, namespace: openstack}
spec:
  keystoneRef: {name: keystone}
  domainName: planetexpress
  groups:
    - {backendRef: {name: planetexpress}, name: ship_crew, roles: [member]}
  quotas:
    volume: {gigabytes: 2}
  volumeTypes: [nvme]"""
_OTHER_FILE: Final = (
    TEAM_FILE.partition("  quotas:")[0].replace("delivery", "office").replace("ship_crew", "admin_staff")
)

_CONTRACTOR: Final = "professor"
_CONTRACT: Final = timedelta(seconds=20)

_COMMANDS: Final = (
    f"moorage status -n {SPACE}",
    f"moorage tree KeystoneProject {TEAM.name} -n {SPACE}",
    f"moorage keystone explain-login fry -n {SPACE} --project {TEAM.name}",
    f"moorage keystone credentials -n {SPACE}",
)


async def run(console: Console, folder: Path, keep: bool) -> None:
    await build_images(console, DEMO_IMAGES["teams"])

    async with contextlib.AsyncExitStack() as stack:
        console.step("Start OpenLDAP, Ceph, and Moorage in one-machine mode")
        directory = Slapd(folder / "slapd", ldap.SUFFIX, free_port())
        stack.callback(directory.stop)
        directory.load(example("keystone-ldap/directory.ldif"))
        directory.start()

        cluster = stack.enter_context(ceph(folder / "ceph"))
        kubeconfig = await stack.enter_async_context(machine(console, folder / "data"))
        client = await stack.enter_async_context(Client(load_kubeconfig(str(kubeconfig))))
        demo = _Demo(console, Cloud(client, console), cluster)

        await demo.deploy(directory)
        await demo.onboard()
        await demo.use_storage()
        await demo.hire_contractor()
        await demo.offboard()
        await demo.restore()
        await demo.review(folder)

        if keep:
            await console.keep_running([*exports(KUBECONFIG=kubeconfig, CEPH_CONF=cluster.conf), *_COMMANDS])


@dataclass
class _Demo:
    console: Console
    cloud: Cloud
    cluster: Ceph
    volume: str = ""

    async def deploy(self, directory: Slapd) -> None:
        self.console.step("Deploy Keystone with the directory, and Cinder with two volume types")
        *_, bind, identity = read_example("keystone-ldap/10-secrets.yaml", "keystone-ldap/30-backend.yaml")
        identity["spec"]["ldap"]["url"] = directory.url

        self.cluster.create_pool(cinder.POOL)
        key = {"userKey": self.cluster.create_user(cinder.USER, cinder.POOL)}
        metadata = {"name": cinder.KEY_NAME, "namespace": SPACE}
        secret = {"apiVersion": "v1", "kind": "Secret", "metadata": metadata, "stringData": key}

        (storage,) = read_example("cinder-backends/rbd.yaml")
        storage["spec"]["rbd"] |= {"monitors": [self.cluster.monitor], "networks": ["127.0.0.0/8"]}
        storage["spec"]["volumeTypes"] = [{"name": "standard", "default": True}, {"name": "nvme", "private": True}]

        await self.cloud.apply(*read_example("cinder"), bind, identity, secret, storage, yaml.safe_load(_OTHER_FILE))
        await self.cloud.wait(cinder.BACKENDS, cinder.BACKEND, "ServiceUp")
        await self.cloud.wait(cinder.BACKENDS, cinder.BACKEND, "Ready")
        await self.cloud.wait(PROJECTS, Key(SPACE, "office"), "Ready")
        self.console.result("the type standard is public and the default, and nvme is private")

    async def onboard(self) -> None:
        self.console.step("Onboard a team with one file")
        self.console.expect(not (await self._log_in()).token, "fry cannot log in to the project delivery yet")
        self.console.print(textwrap.indent(TEAM_FILE, "     "))

        await self._apply_file()
        roles = {role["name"] for role in (await self._log_in()).details.get("roles", ())}
        self.console.expect("member" in roles, "fry logs in, with the role member through the LDAP group ship_crew")

    async def use_storage(self) -> None:
        self.console.step("Create volumes")
        fry = await self._log_in()
        self.volume, status = await cinder.request_volume(fry, "cargo", volume_type="nvme")
        self.console.expect(status == "available" and await self._is_stored(), "fry's volume of type nvme is in Ceph")
        self.console.expect(await _is_refused(fry, 413, size=2), "2 GiB more are refused, because the quota is 2 GiB")

        professor = await self._log_in("professor", "office")
        is_refused = await _is_refused(professor, 404, size=1, volume_type="nvme")
        self.console.expect(is_refused, "the project office is refused the type nvme")

        id, status = await cinder.request_volume(professor, "accounts")
        has_default = (await _volume(professor, id))["volume_type"] == "standard"
        self.console.expect(status == "available" and has_default, "its volume without a type gets the type standard")

    async def hire_contractor(self) -> None:
        self.console.step(f"Give a contractor a role for {_CONTRACT.seconds} seconds")
        ends_at = format_timestamp(utc_now() + _CONTRACT)
        entry = f'    - {{name: {_CONTRACTOR}, domainName: {ldap.DOMAIN}, roles: [member], expiresAt: "{ends_at}"}}'
        self.console.print(textwrap.indent(f"  users:\n{entry}", "     "))

        await self.cloud.apply(yaml.safe_load(f"{TEAM_FILE}\n  users:\n{entry}"))
        await self.cloud.follow(PROJECTS, TEAM, lambda obj: state_of(obj).ready and bool(state_of(obj).next_expiry))

        keystone = await self.cloud.address()
        contractor = (await self._log_in(_CONTRACTOR)).at(keystone)
        path = f"/users/{contractor.details['user']['id']}/application_credentials"
        created = await contractor.call("POST", path, {"application_credential": {"name": "deploy"}})
        credential = {name: created["application_credential"][name] for name in ("id", "secret")}
        works = await _can_log_in_with(contractor, credential)
        self.console.expect(works, f"{_CONTRACTOR} logs in, and creates an application credential that works too")

        self.console.waiting_for = f"the role expires at {ends_at}"
        await self.cloud.follow(PROJECTS, TEAM, lambda obj: state_of(obj).ready and not state_of(obj).next_expiry)
        is_refused = not (await self._log_in(_CONTRACTOR)).token and not await _can_log_in_with(contractor, credential)
        self.console.expect(
            is_refused, "the role has ended by itself, so both the login and the credential are refused"
        )

    async def offboard(self) -> None:
        self.console.step("Remove the team's file")
        await self.cloud.delete(PROJECTS, TEAM)

        self.console.expect(not (await self._log_in()).token, "fry can no longer log in to the project")
        self.console.expect((await self._log_in("professor", "office")).token, "the project office is unaffected")
        self.console.expect(await self._is_stored(), "the team's volume is still in Ceph")

    async def restore(self) -> None:
        self.console.step("Restore the file")
        await self._apply_file()

        volume = await _volume(await self._log_in(), self.volume)
        self.console.expect(volume["status"] == "available", "fry logs in again, and the volume is still available")

    async def review(self, folder: Path) -> None:
        self.console.step("Review who can use the project, and why")
        (folder / "project-delivery.yaml").write_text(TEAM_FILE)
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("OS_")}
        login = {
            "OS_AUTH_URL": await self.cloud.address(),
            "OS_USERNAME": "admin",
            "OS_PASSWORD": ADMIN_PASSWORD,
            "OS_SYSTEM_SCOPE": "all",
        }

        command = ["keystone", "review", "-f", "project-delivery.yaml", "--project", TEAM.name, "--role", "member"]
        process = await asyncio.create_subprocess_exec(
            *MOORAGE, *command, cwd=folder, env=inherited | login, stdout=asyncio.subprocess.PIPE
        )
        output, _ = await process.communicate()

        self.console.print(textwrap.indent(f"$ moorage {' '.join(command)}\n{output.decode().rstrip()}", "     "))
        self.console.expect(process.returncode == 0, "the review is complete")

    async def _apply_file(self) -> None:
        await self.cloud.apply(yaml.safe_load(TEAM_FILE))
        await self.cloud.wait(PROJECTS, TEAM, "Ready")

    async def _log_in(self, user: str = "fry", project: str = TEAM.name) -> Session:
        """Log in to a project, and return a session for Cinder's API."""
        scope = {"project": {"name": project, "domain": {"name": ldap.DOMAIN}}}
        session = await log_in(await self.cloud.address(), user, user, ldap.DOMAIN, scope)
        return session.at(await self.cloud.address("cinder", 8776))

    async def _is_stored(self) -> bool:
        return f"volume-{self.volume}" in await asyncio.to_thread(self.cluster.images, cinder.POOL)


async def _volume(api: Session, id: str) -> JsonObject:
    return dict((await api.call("GET", f"/volumes/{id}"))["volume"])


async def _can_log_in_with(keystone: Session, credential: JsonObject) -> bool:
    identity = {"methods": ["application_credential"], "application_credential": credential}
    async with aiohttp.request("POST", f"{keystone.url}/auth/tokens", json={"auth": {"identity": identity}}) as reply:
        return reply.ok


async def _is_refused(api: Session, status: int, **volume: object) -> bool:
    try:
        await api.create("volume", **volume)
    except RefusedError as error:
        return error.what.endswith(f"returned {status}")
    return False
