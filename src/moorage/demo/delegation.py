"""The delegation demo: a user grants a service a role, the service redeems the grant, and the user revokes it."""

import asyncio
import contextlib
import json
import os
import secrets
import shlex
from pathlib import Path
from typing import Any

import aiohttp
import yaml

from moorage.app.machine.prerequisites import DEMO_IMAGES
from moorage.core.errors import ExternalError
from moorage.core.meta import JsonObject
from moorage.delegation.clients.models import SERVICE_GRANT
from moorage.demo.cloud import KEYSTONE, Cloud, read_example
from moorage.demo.console import Console
from moorage.demo.machine import build_images, machine
from moorage.demo.openstack import ADMIN_PASSWORD, Session, log_in_as_admin
from moorage.demo.runner import MOORAGE, exports
from moorage.demo.servers.ports import free_port
from moorage.demo.servers.process import Command, running
from moorage.http.tls import client_context
from moorage.kube.client import Client
from moorage.kube.config import load_kubeconfig

HEAT = "spiffe://dev.example/service/heat"


async def run(console: Console, folder: Path, keep: bool) -> None:
    await build_images(console, DEMO_IMAGES["delegation"])
    async with contextlib.AsyncExitStack() as stack:
        console.step("Deploy Keystone in one-machine mode")
        kubeconfig = await stack.enter_async_context(machine(console, folder / "data"))
        cloud = Cloud(await stack.enter_async_context(Client(load_kubeconfig(str(kubeconfig)))), console)
        await cloud.apply(*read_example("keystone-ldap/10-secrets.yaml", "keystone-ldap/20-keystone.yaml"))
        await cloud.wait(cloud.keystone, KEYSTONE, "Ready")
        demo = _Demo(console, folder, await log_in_as_admin(await cloud.address(), {"system": {"all": True}}))
        await demo.create_accounts()

        console.step("Start the delegation service, with a local CA in place of SPIRE")
        stack.enter_context(running(await demo.configure(), port=demo.internal_port, limit=300))
        grant = await demo.create_grant()
        token = await demo.use_grant(grant)
        await demo.revoke(grant, token)
        await demo.audit(grant)
        if keep:
            await console.keep_running(demo.commands())


class _Demo:
    def __init__(self, console: Console, folder: Path, admin: Session) -> None:
        self.console = console
        self.folder = folder
        self.admin = admin
        self.public_port = free_port()
        self.internal_port = free_port()
        self.public = f"http://127.0.0.1:{self.public_port}"
        self.token_url = f"https://127.0.0.1:{self.internal_port}/v4/oauth2/default/token"
        self.svids = folder / "delegation" / "dev"
        self.variables = {
            "OS_CLIENT_CONFIG_FILE": str(folder / "clouds.yaml"),
            "OS_DELEGATION_ENDPOINT": self.public,
            "MOORAGE_DELEGATION_CONFIG": str(folder / "delegation" / "delegation.conf"),
        }

    async def create_accounts(self) -> None:
        """Create Alice and the service's account, and write their credentials."""
        admin = self.admin
        passwords = {name: secrets.token_hex(16) for name in ("alice", "delegation")}
        users = {
            name: await admin.create("user", name=name, password=password, domain_id="default")
            for name, password in passwords.items()
        }
        project = await admin.create("project", name="demo", domain_id="default")
        for target, user, role in (
            (f"projects/{project}", "alice", "member"),
            ("system", "delegation", "reader"),
            ("system", "delegation", "service"),
        ):
            await admin.call("PUT", f"/{target}/users/{users[user]}/roles/{await admin.find('roles', f'name={role}')}")
        (self.folder / "password").write_text(passwords["delegation"])
        accounts = {
            "admin": {"password": ADMIN_PASSWORD, "system_scope": "all"},
            "alice": {"password": passwords["alice"], "project_id": project},
        }
        clouds = {
            name: {
                "auth_type": "v3password",
                "auth": {"auth_url": admin.url, "username": name, "user_domain_id": "default", **account},
                "identity_endpoint_override": admin.url,  # the catalog's names resolve only inside pods
            }
            for name, account in accounts.items()
        }
        (self.folder / "clouds.yaml").write_text(yaml.safe_dump({"clouds": clouds}))
        self.console.result("user alice has the role member on project demo")

    async def configure(self) -> Command:
        await self._moorage(
            f"init delegation --dev --auth-url {self.admin.url} --password-file password "
            f"--public-address 127.0.0.1:{self.public_port} --internal-address 127.0.0.1:{self.internal_port}"
        )
        self._raise_timeout()
        return Command("delegation", [*MOORAGE, "delegation", "serve"], self.folder, self._environment)

    def _raise_timeout(self) -> None:
        # Keystone shares this host with everything else, and may respond slowly.
        config = Path(self.variables["MOORAGE_DELEGATION_CONFIG"])
        config.write_text(config.read_text().replace("[keystone]\n", "[keystone]\ntimeout = 60\n"))

    async def create_grant(self) -> str:
        self.console.step("The administrator registers Heat by its SPIFFE ID, without a password")
        await self._moorage(
            f"client create heat --os-cloud admin --spiffe-id {HEAT} --display-name Heat "
            "--service-grants --max-role member --max-role reader"
        )
        self.console.step("Alice grants Heat the role member on her project")
        grant = await self._json("grant create Heat --os-cloud alice --role member")
        self.console.expect(grant["enabled"], f"grant {grant['id']} is enabled")
        return str(grant["id"])

    async def use_grant(self, grant: str) -> str:
        self.console.step("Heat redeems the grant over mutual TLS")
        response = await self._redeem(grant)
        self.console.expect("access_token" in response, f"Heat has a token for {response.get('expires_in')} s")
        details = await self._validate(response["access_token"])
        roles = [role["name"] for role in details.get("roles", ())]
        valid = "member" in roles and (details["user"]["name"], details["project"]["name"]) == ("alice", "demo")
        self.console.expect(valid, "the token validates as alice, with the role member on project demo")
        return str(response["access_token"])

    async def revoke(self, grant: str, token: str) -> None:
        self.console.step("Alice revokes the grant")
        await self._moorage(f"grant delete {grant} --os-cloud alice")
        self.console.expect(not await self._validate(token), "the token that Heat already has is rejected")
        refused = (await self._redeem(grant)).get("error") == "invalid_grant"
        self.console.expect(refused, "the next redemption fails with invalid_grant")

    async def audit(self, grant: str) -> None:
        self.console.step("Verify the audit log")
        events = await self._json(f"audit --grant {grant}")
        names = {event["name"] for event in events}
        complete = all(f"service_grant.{action}" in names for action in ("create", "redeem", "revoke"))
        self.console.expect(complete, "it records the grant's creation, redemption and revocation")

    def commands(self) -> list[str]:
        """Write a file that sets up a shell for this demo, and return commands to try."""
        tls = {"--cacert": "ca.pem", "--cert": "heat.pem", "--key": "heat.key"}
        curl = ["curl", "-sS", *(word for flag, name in tls.items() for word in (flag, str(self.svids / name)))]
        curl += [self.token_url, "-d", f"grant_type={SERVICE_GRANT}"]
        lines = [
            'unset "${!OS_@}"',
            *exports(**self.variables),
            f'redeem() {{ {shlex.join(curl)} -d "grant_id=$1"; echo; }}',
        ]
        (self.folder / "demorc").write_text("\n".join(lines) + "\n")
        return [
            f"source {shlex.quote(str(self.folder / 'demorc'))}",
            "grant=$(moorage delegation grant create Heat --os-cloud alice --role member |"
            " awk '$1 == \"id\" {print $2}')",
            'redeem "$grant"',
            'moorage delegation grant delete "$grant" --os-cloud alice',
            'moorage delegation audit --grant "$grant"',
        ]

    async def _redeem(self, grant: str) -> JsonObject:
        tls = client_context(cafile=self.svids / "ca.pem")
        tls.load_cert_chain(self.svids / "heat.pem", self.svids / "heat.key")
        form = {"grant_type": SERVICE_GRANT, "grant_id": grant}
        async with aiohttp.ClientSession() as http, http.post(self.token_url, data=form, ssl=tls) as response:
            return dict(await response.json())

    async def _validate(self, token: str) -> JsonObject:
        """Validate a token as keystonemiddleware does. The result is empty if the token is rejected."""
        headers = {"X-Auth-Token": self.admin.token, "X-Subject-Token": token}
        async with aiohttp.request("GET", f"{self.public}/v3/auth/tokens", headers=headers) as response:
            if response.status == 404:
                return {}
            response.raise_for_status()
            return dict((await response.json())["token"])

    @property
    def _environment(self) -> dict[str, str]:
        """Build a command's environment, without the user's proxy and OS_* variables, which belong to another cloud."""
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("OS_")}
        return inherited | self.variables | {"no_proxy": "*"}

    async def _json(self, arguments: str) -> Any:
        return json.loads(await self._moorage(f"{arguments} -o json"))

    async def _moorage(self, arguments: str) -> str:
        """Run `moorage delegation ARGUMENTS` and return its output."""
        self.console.log(f"  $ moorage delegation {arguments}")
        pipe = asyncio.subprocess.PIPE
        argv = [*MOORAGE, "delegation", *arguments.split()]
        child = await asyncio.create_subprocess_exec(
            *argv, cwd=self.folder, env=self._environment, stdout=pipe, stderr=pipe
        )
        output, errors = await child.communicate()
        if child.returncode:
            raise ExternalError(f"`moorage delegation {arguments}` failed", errors.decode().strip())
        return output.decode()
