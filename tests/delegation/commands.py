"""Run `moorage delegation` and `openstack service grant` in process."""

import io
import json
import os
import shlex
from asyncio import to_thread
from contextlib import closing
from types import SimpleNamespace

import requests
from click.testing import CliRunner
from keystoneauth1 import access
from keystoneauth1.identity.access import AccessInfoPlugin
from keystoneauth1.identity.v3 import Token
from keystoneauth1.session import Session

from moorage.cli.delegation import command
from moorage_auth.osc import check, commands
from moorage_auth.osc.client import Client

COMMANDS = {
    "check": check.CheckGrants,
    "create": commands.CreateGrant,
    "delete": commands.DeleteGrant,
    "list": commands.ListGrants,
    "show": commands.ShowGrant,
}


def invoke(line, *, stream="stdout", **env):
    unset = dict.fromkeys(name for name in os.environ if name.startswith("OS_"))
    result = CliRunner(env=unset | env).invoke(command, shlex.split(line), catch_exceptions=False)
    assert result.exit_code == 0, result.output
    return json.loads(result.stdout) if "-o json" in line else getattr(result, stream)


def login_of(user):
    """Use the user's token without asking Keystone."""
    body = {"token": {"project": {"id": user.project_id}, "catalog": [], "expires_at": "2999-01-01T00:00:00Z"}}
    return AccessInfoPlugin(access.create(body=body, auth_token=user.token))


async def run(service, user, line, auth=None, stdout=None):
    """Run `openstack service grant LINE`, and return its standard output and standard error."""
    verb, *words = shlex.split(line)
    auth = auth or Token(service.cloud.url, user.token, project_id=user.project_id)

    with closing(requests.Session()) as http:
        session = Session(auth, session=http)
        manager = SimpleNamespace(delegation=Client(session, service.public), interface=None, region_name=None)
        app = SimpleNamespace(client_manager=manager, stdout=stdout or io.StringIO(), stderr=io.StringIO())
        action = COMMANDS[verb](app, None)
        await to_thread(action.run, action.get_parser(verb).parse_args(words))

    return app.stdout.getvalue(), app.stderr.getvalue()
