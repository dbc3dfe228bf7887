"""The LDAP demo: attach a real OpenLDAP directory to Keystone, log in, rotate the bind password, and detach it."""

import contextlib
import socket
from dataclasses import dataclass
from pathlib import Path

from moorage.app.machine.prerequisites import DEMO_IMAGES
from moorage.core.meta import JsonObject, Key
from moorage.demo.cloud import KEYSTONE, SPACE, Cloud, condition, read_example
from moorage.demo.console import Console
from moorage.demo.example_files import example
from moorage.demo.machine import build_images, machine
from moorage.demo.openstack import Session, log_in, log_in_as_admin
from moorage.demo.runner import exports
from moorage.demo.servers.ports import free_port
from moorage.demo.servers.slapd import Slapd
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

DOMAIN = "planetexpress"
SUFFIX = "dc=planetexpress,dc=com"
BACKEND = Key(SPACE, DOMAIN)
EXAMPLE_PORT = 10389


async def run(console: Console, folder: Path, keep: bool) -> None:
    await build_images(console, DEMO_IMAGES["ldap"])
    async with contextlib.AsyncExitStack() as stack:
        # A kept directory serves the unedited example, so it takes the example's port if it can.
        directory = Slapd(folder / "slapd", SUFFIX, EXAMPLE_PORT if keep and _is_free(EXAMPLE_PORT) else free_port())
        console.step(f"Start OpenLDAP on {directory.url}, and Moorage in one-machine mode")
        stack.callback(directory.stop)
        directory.load(example("keystone-ldap/directory.ldif"))
        directory.start()

        kubeconfig = await stack.enter_async_context(machine(console, folder / "data"))
        client = await stack.enter_async_context(Client(load_kubeconfig(str(kubeconfig))))
        demo = _Demo(console, Cloud(client, console), directory)

        await demo.attach()
        await demo.show_login()
        await demo.hold_back_wrong_password()

        if keep:  # the example's bind password stays valid
            await demo.set_bind_secret(demo.bind_password)
            demo.describe_directory()
            await console.keep_running([*exports(KUBECONFIG=kubeconfig), *_COMMANDS])

        await demo.rotate_password()
        await demo.stop_directory()
        await demo.detach()


_COMMANDS = (
    f"moorage status -n {SPACE}",
    f"moorage tree KeystoneIdentityBackend {DOMAIN} -n {SPACE}",
    f"moorage logs Keystone keystone -n {SPACE} --tail 20",
    f"moorage keystone credentials -n {SPACE}",
)


def _is_free(port: int) -> bool:
    with socket.socket() as probe, contextlib.suppress(OSError):
        probe.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)  # as slapd does
        probe.bind(("127.0.0.1", port))
        return True
    return False


@dataclass
class _Demo:
    console: Console
    cloud: Cloud
    directory: Slapd
    url: str = ""
    bind_password: str = ""

    async def attach(self) -> None:
        self.console.step("Deploy Keystone and attach the directory")
        for obj in read_example("keystone-ldap"):
            if obj["kind"] == "KeystoneIdentityBackend":
                obj["spec"]["ldap"]["url"] = self.directory.url
            elif obj["metadata"]["name"] == f"{DOMAIN}-bind":
                self.bind_password = obj["stringData"]["password"]
            await self.cloud.apply(obj)
        await self.cloud.wait(self.cloud.keystone, KEYSTONE, "KeystoneAPIReady")
        await self.cloud.wait(self.cloud.backend, BACKEND, "Ready")
        self.url = await self.cloud.address()
        self.console.result(f"Keystone serves domain {DOMAIN} at {self.url}")

    async def show_login(self) -> None:
        self.console.step("Log in as a directory user")
        admin = await log_in_as_admin(self.url)
        domain = await admin.find("domains", f"name={DOMAIN}")
        group = await admin.find("groups", f"domain_id={domain}&name=ship_crew")
        await admin.call("PUT", f"/domains/{domain}/groups/{group}/roles/{await admin.find('roles', 'name=member')}")
        fry = await self._log_in("fry", {"domain": {"id": domain}})
        roles = sorted(role["name"] for role in fry.details.get("roles", ()))
        self.console.expect("member" in roles, "fry has a token, with the role member through the LDAP group ship_crew")

    async def hold_back_wrong_password(self) -> None:
        self.console.step("Put a wrong bind password in the Secret")
        before = await self.cloud.rollouts()
        await self.cloud.set_secret(f"{DOMAIN}-bind", {"password": "wrong"})
        state = await self.cloud.wait(self.cloud.backend, BACKEND, "DirectoryReachable", "False")
        await self.cloud.follow(
            self.cloud.keystone,
            KEYSTONE,
            lambda obj: any("held back" in item.get("message", "") for item in obj["status"]["conditions"]),
        )
        self.console.result(f"the backend reports {state}")
        unchanged = (await self._log_in("professor")).token and await self.cloud.rollouts() == before
        self.console.expect(unchanged, "Keystone keeps the working password, and users still log in")

    async def rotate_password(self) -> None:
        self.console.step("Rotate the bind password in the directory and the Secret")
        before = await self.cloud.rollouts()
        self.directory.set_password(f"cn=reader,{SUFFIX}", "better-news")
        await self.cloud.set_secret(f"{DOMAIN}-bind", {"password": "better-news"})
        await self.cloud.wait(self.cloud.backend, BACKEND, "ConfigProjected", "False")
        await self._ready()
        rotated = (await self._log_in("leela")).token and await self.cloud.rollouts() == before + 1
        self.console.expect(rotated, "after one rollout, leela logs in")

    async def stop_directory(self) -> None:
        self.console.step("Stop the directory, and start it again")
        for change, status in ((self.directory.stop, "False"), (self.directory.start, "True")):
            change()
            trigger = {"metadata": {"annotations": {"moorage.internal/probe-at": status}}}  # reconcile at once
            await self.cloud.client.patch(self.cloud.backend, BACKEND, trigger)
            state = await self.cloud.wait(self.cloud.backend, BACKEND, "DirectoryReachable", status)
            self.console.result(f"the backend reports {state}")

    async def detach(self) -> None:
        self.console.step("Delete the backend")
        await self.cloud.delete(self.cloud.backend, BACKEND)
        detached = not (await self._log_in("fry")).token and (await log_in_as_admin(self.url)).token
        self.console.expect(detached, "fry can no longer log in, and the administrator still can")

    def describe_directory(self) -> None:
        """Print what a user needs to attach the directory again."""
        self.console.result("the Secret has the working password again; --keep skips the remaining steps")
        self.console.print(f"\nThe directory at {self.directory.url} has the users fry, leela and professor.")
        self.console.print(f"Each user's password is their name. Users and groups are in ou=people,{SUFFIX}.")
        self.console.print(f"The bind account is cn=reader,{SUFFIX}. Its password is in the Secret {DOMAIN}-bind:")
        self.console.print(f"see {example('keystone-ldap/10-secrets.yaml')}")

    async def set_bind_secret(self, password: str) -> None:
        await self.cloud.set_secret(f"{DOMAIN}-bind", {"password": password})
        await self._ready()

    async def _ready(self) -> None:
        await self.cloud.follow(
            self.cloud.backend, BACKEND, lambda obj: condition(obj, "Ready") and condition(obj, "DirectoryReachable")
        )

    async def _log_in(self, user: str, scope: JsonObject | None = None) -> Session:
        return await log_in(self.url, user, user, DOMAIN, scope)
