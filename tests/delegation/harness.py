"""Run the delegation service on the test's event loop and call it over real HTTP and TLS."""

import base64
import json
import ssl
import uuid
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import Any

import aiohttp
import pytest
from aiohttp import web
from tests.delegation.proxy_responses import web_response
from tests.real.keystone import PASSWORD
from tests.real.ports import free_port

from moorage.delegation.audit.reader import read_events
from moorage.delegation.bootstrap import create_store, write_config
from moorage.delegation.clients.models import SERVICE_GRANT, TOKEN_EXCHANGE
from moorage.delegation.context import open_context
from moorage.delegation.server import serve
from moorage.delegation.spiffe.dev import DevAuthority
from moorage.delegation.tokens.request import ACCESS_TOKEN, JWT_BEARER, KEYSTONE_TOKEN

TRUST_DOMAIN = "cloud.test"
HEAT = f"spiffe://{TRUST_DOMAIN}/service/heat"
without_grace = pytest.mark.parametrize("grace_period", [0], ids=["no grace"])
"""Marks a test in which the first request after a loss of access disables the grant."""


def spiffe_id(name):
    return f"spiffe://{TRUST_DOMAIN}/service/{name}"


@dataclass
class Response:
    status: int
    body: Any
    headers: Any

    @property
    def error(self):
        """The status and the error code, in either error format."""
        error = (self.body or {}).get("error")
        return self.status, error.get("error") if isinstance(error, dict) else error

    @property
    def message(self):
        return self.body.get("error_description") or self.body["error"]["message"]

    def __getitem__(self, member):
        assert self.status < 300, self.body
        return self.body[member]

    @property
    def token(self):
        return self["access_token"]

    @property
    def claims(self):
        return json.loads(base64.urlsafe_b64decode(self.token.split(".")[1] + "=="))


class Service:
    def __init__(self, ctx, cloud, directory, session):
        self.ctx, self.cloud, self.directory, self.session = ctx, cloud, directory, session
        self.authority = DevAuthority.load(directory / "dev")
        self.public = f"http://127.0.0.1:{ctx.config.interface_public.tcp_address.port}"
        self.internal = f"https://127.0.0.1:{ctx.config.interface_internal.tcp_address.port}"
        self.client_ids = {}
        self._tls = {}

    def tls(self, svid):
        if svid not in self._tls:
            self._tls[svid] = ssl.create_default_context(cafile=self.directory / "dev" / "ca.pem")
            if svid:
                self._tls[svid].load_cert_chain(*self.authority.x509_svid(svid, self.directory / uuid.uuid4().hex))
        return self._tls[svid]

    async def request(self, method, path, *, token=None, svid=None, headers=None, **options):
        """Use the public listener, or the internal one if `svid` is given ("" for no certificate)."""
        headers = {**({"X-Auth-Token": token} if token else {}), **(headers or {})}
        base, tls = (self.public, True) if svid is None else (self.internal, self.tls(svid))
        async with self.session.request(method, base + path, headers=headers, ssl=tls, **options) as response:
            return Response(response.status, json.loads(await response.read() or "null"), response.headers)

    async def admin(self, method, path, body=None, *, domain="default", token=None):
        return await self.request(
            method, f"/v4/oauth2/{domain}/{path}", json=body, token=token or self.cloud.system_token
        )

    async def register(self, name="heat", *, jwt=False, domain="default", token=None, delegation=None, **fields):
        """Register a cross-domain client for `spiffe_id(name)` that may do everything its method allows."""
        policy = {"display_name": name, "service_grants": True, "cross_domain": True}
        policy |= {"on_behalf_of": not jwt, "max_operation_lifetime": 7200, **(delegation or {})}
        client = {"provider_id": name, "spiffe_ids": [spiffe_id(name)], "delegation": policy}
        client |= {"token_endpoint_auth_method": "private_key_jwt" if jwt else "tls_client_auth", **fields}
        response = await self.admin("POST", "clients", {"oauth2_client": client}, domain=domain, token=token)
        if response.status == 201:
            self.client_ids[name] = response["oauth2_client"]["client_id"]
        return response

    def labels(self, name="heat"):
        """The labels that follow the roles in a client's tokens."""
        return ["actor:service", f"actor:service:{self.client_ids[name]}"]

    async def update(self, name="heat", token=None, **fields):
        return await self.admin("PUT", f"clients/{name}", {"oauth2_client": fields}, token=token)

    async def set_policy(self, name="heat", **policy):
        return (await self.update(name, delegation=policy))["oauth2_client"]

    async def create_grant(self, user, client="heat", *, token=None, headers=None, **fields):
        grantee = {} if "grantee_user_id" in fields else {"grantee_client_id": self.client_ids[client]}
        body = {"service_grant": {"project_id": user.project_id, **grantee, **fields}}
        return await self.request("POST", "/v4/service-grants", json=body, token=token or user.token, headers=headers)

    async def grant(self, user, client="heat", **fields):
        return (await self.create_grant(user, client, **fields))["service_grant"]

    async def show(self, grant, **caller):
        return await self.request("GET", f"/v4/service-grants/{grant['id']}", **caller)

    async def delete(self, grant, **caller):
        return await self.request("DELETE", f"/v4/service-grants/{grant['id']}", **caller)

    async def state(self, grant):
        return (await self.ctx.grants.get(grant["id"])).disabled_reason or "enabled"

    async def token_request(self, *, domain="default", svid=HEAT, headers=None, assertion=None, **form):
        if assertion:
            svid, form = None, {"client_assertion": assertion, "client_assertion_type": JWT_BEARER, **form}
        return await self.request("POST", f"/v4/oauth2/{domain}/token", data=form, svid=svid, headers=headers)

    async def redeem(self, grant, **options):
        defaults = {"grant_type": SERVICE_GRANT, "grant_id": grant["id"], "domain": grant["domain_id"]}
        return await self.token_request(**defaults | options)

    async def exchange(self, token, **options):
        defaults = {"grant_type": TOKEN_EXCHANGE, "subject_token": token, "subject_token_type": KEYSTONE_TOKEN}
        return await self.token_request(**defaults | options)

    async def renew(self, token, **options):
        return await self.exchange(token, subject_token_type=ACCESS_TOKEN, **options)

    async def introspect(self, token, svid=HEAT):
        return await self.request("POST", "/v4/oauth2/default/introspect", data={"token": token}, svid=svid)

    def assertion(self, name, domain="default", **claims):
        return self.authority.jwt_svid(spiffe_id(name), self.ctx.config.token_urls(domain)[0], **claims)

    async def events(self, name=None):
        await self.ctx.audit.close()  # waits for queued events; the next event opens a new file
        events = read_events([self.ctx.config.delegation.audit_directory], self.ctx.master_key.audit_keys)
        return [event for event in events if name in (None, event["name"])]


def configure(directory, keystone_url, **sections):
    """Write DIRECTORY/delegation.conf with free ports. `sections` override options, as {option: value} each."""
    directory.mkdir(parents=True, exist_ok=True)
    (directory / "password").write_text(PASSWORD)
    ports = set()
    while len(ports) < 2:
        ports.add(free_port())
    public, internal = (f"127.0.0.1:{port}" for port in ports)
    account = {"username": "delegation", "password_file": "password", "project_name": "service"}
    options = {
        "oauth2": {"public_endpoint": f"http://{public}", "internal_endpoint": f"https://{internal}"},
        "interface_public": {"tcp_address": public},
        "interface_internal": {"tcp_address": internal},
        "keystone": {"auth_url": keystone_url, "timeout": 60, **account},
        "spiffe": {"trust_domain": TRUST_DOMAIN, "bundle_max_stale": 10**9},  # tests move the clock by months
    }
    for name, values in sections.items():
        options[name] = options.get(name, {}) | values
    return write_config(directory, options, dev=True)


@asynccontextmanager
async def running_service(cloud, directory, *, facts=None, **sections):
    """Services started in the same directory share their store, master key and CA. `facts` replaces Keystone."""
    config = configure(directory, cloud.url, **sections)
    await create_store(config)
    async with open_context(config) as opened:
        ctx = replace(opened, keystone=facts or opened.keystone)
        async with serve(ctx), aiohttp.ClientSession() as session:
            yield Service(ctx, cloud, directory, session)


class RecordingProxy:
    """Records the requests to a server. A hook, keyed by part of a path, may delay a response or replace it."""

    def __init__(self, target, session):
        self.target, self.session = target.removesuffix("/v3"), session
        self.paths, self.hooks = [], {}

    def respond(self, part, status, body, *, once=False):
        async def hook():
            if once:
                del self.hooks[part]
            return web_response(status, body)

        self.hooks[part] = hook

    async def handle(self, request):
        self.paths.append(request.path)
        url, data = self.target + request.raw_path, await request.read()
        async with self.session.request(request.method, url, headers=request.headers, data=data) as real:
            kept = ("Content-Type", "X-Subject-Token", "X-OpenStack-Request-ID")
            headers = {name: real.headers[name] for name in kept if name in real.headers}
            response = web.Response(status=real.status, body=await real.read(), headers=headers)
        for part, hook in list(self.hooks.items()):
            if part in request.path and (replacement := await hook()) is not None:
                return replacement
        return response
