"""Released Aodh and Mistral move from trusts to grants with the output of `moorage delegation configure`."""

import json
import os
import shlex
import subprocess
import sys
from contextlib import ExitStack
from http.server import BaseHTTPRequestHandler, HTTPServer
from importlib.resources import files
from queue import Queue
from threading import Thread

import pytest
import requests
from keystonemiddleware import auth_token
from tests.delegation.harness import configure, spiffe_id
from tests.delegation.integrations.wsgi import protect
from tests.real.aodh_mistral import Aodh, Mistral
from tests.real.delegation.cloud import running_cloud
from tests.real.glance import glance
from tests.real.keystone import PASSWORD
from tests.real.mariadb import mariadb
from tests.real.process import Command, poll, running
from tests.real.rabbitmq import rabbitmq

from moorage.delegation.spiffe.dev import DevAuthority

pytestmark = [pytest.mark.acceptance, pytest.mark.e2e, pytest.mark.timeout(1200)]

MOORAGE = (sys.executable, "-m", "moorage.cli")
WORKFLOW = """\
version: "2.0"
create_image:
  input: [name]
  tasks:
    create:
      action: glance.images_create name=<% $.name %>
"""
EVERY_FIVE_SECONDS = "* * * * * */5"


def call(user, method, url, **options):
    headers = {"X-Auth-Token": user.token, **options.pop("headers", {})}
    response = requests.request(method, url, headers=headers, timeout=180, **options)
    assert response.ok, response.text
    return response.json() if response.content else None


class Site:
    """Keystone, MariaDB, RabbitMQ and the delegation service."""

    def __init__(self, folder, stack):
        self.folder, self.directory = folder, folder / "delegation"
        self.cloud = stack.enter_context(running_cloud(folder / "keystone"))
        self.database = stack.enter_context(mariadb(folder / "mariadb"))
        self.broker = stack.enter_context(rabbitmq(folder / "rabbitmq"))
        self.config = configure(self.directory, self.cloud.url, delegation={"grace_period": 0})
        self.public = self.config.oauth2.public_endpoint
        self.moorage("delegation", "init", str(self.directory))
        self.delegation = stack.enter_context(ExitStack())
        self.restart()
        self.owner = self.cloud.user("member", "operator")
        self.colleague = self.cloud.user("member", project_id=self.owner.project_id)

    def account(self, name):
        return self.cloud.user("service", name=name, project_id=self.cloud.account.project_id)

    def authtoken(self, service_type):
        """The options with which a service accepts delegated tokens."""
        user = self.account(service_type)
        login = {"auth_type": "password", "user_id": user.id, "password": PASSWORD, "project_id": user.project_id}
        return login | {"auth_url": f"{self.public}/services/{service_type}/v3"}

    def install(self, kind):
        """Return a service that still uses trusts, and its user."""
        return kind(self.folder / kind.name, self.cloud.url, self.database, self.broker), self.account(kind.name)

    def restart(self):
        self.delegation.close()
        serve = Command("serve", [*MOORAGE, "delegation", "serve"], self.directory)
        self.delegation.enter_context(running(serve, port=self.config.interface_internal.tcp_address.port))

    def moorage(self, *arguments):
        login = {"OS_AUTH_URL": self.cloud.url, "OS_USERNAME": "admin", "OS_PASSWORD": PASSWORD}
        scope = {"OS_USER_DOMAIN_ID": "default", "OS_SYSTEM_SCOPE": "all", "OS_DELEGATION_ENDPOINT": self.public}
        env = {"PATH": os.defpath, "HOME": str(self.folder), **login, **scope}
        result = subprocess.run([*MOORAGE, *arguments], env=env, cwd=self.directory, capture_output=True, text=True)
        assert result.returncode == 0, result.stderr
        return result.stdout

    def switch_to_grants(self, service, trustee):
        """Follow the service's guide, forbid new trusts, and return the service's client ID."""
        dev = self.directory / "dev"
        cert, key = DevAuthority.load(dev).x509_svid(spiffe_id(service.name), dev / service.name)
        paths = (f"--svid-cert={cert}", f"--svid-key={key}", f"--bundle={dev}/ca.pem")
        output = self.moorage("delegation", "configure", service.name, *paths, "-o", "json")
        snippets = {snippet["target"]: snippet["text"] for snippet in json.loads(output)}
        _, *register = shlex.split(snippets["shell"].replace("\\\n", ""))
        client_id = json.loads(self.moorage(*register, "-o", "json"))["client_id"]
        with (self.directory / "delegation.conf").open("a") as file:
            file.write(snippets["delegation.conf"].replace("CLIENT_ID", client_id).replace("USER_ID", trustee.id))
        self.restart()
        service.configure(snippets[f"{service.name}.conf"])
        with (self.cloud.server.folder / "etc" / "policy.yaml").open("a") as file:
            file.write((files("moorage.delegation.policy") / "keystone-no-trusts.yaml").read_text())
        with pytest.raises(AssertionError, match="identity:create_trust"):
            self.owner.trust(trustee)
        return client_id

    def trusts(self):
        return self.cloud.call("GET", "/OS-TRUST/trusts")["trusts"]

    def grants(self):
        headers = {"X-Auth-Token": self.cloud.system_token}
        return requests.get(f"{self.public}/v4/service-grants", headers=headers).json()["service_grants"]

    def redemptions(self):
        """The users and clients of the tokens that were issued, according to the audit log."""
        events = json.loads(self.moorage("delegation", "audit", "-o", "json"))
        issued = [event for event in events if (event["name"], event["outcome"]) == ("service_grant.redeem", "success")]
        details = [event["attachments"][0]["content"] for event in issued]
        return {(item["grantor_user_id"], item["actor"]["client_id"]) for item in details}


class Webhook(BaseHTTPRequestHandler):
    """A user's endpoint behind the stock middleware. It queues the path and the identity of each call."""

    def do_POST(self):
        self.rfile.read(int(self.headers["Content-Length"]))
        response = self.server.authenticate(self.headers["X-Auth-Token"])
        identity = response.json if response.status_code == 200 else {}
        self.server.calls.put((self.path, identity.get("X-User-Id"), identity.get("X-Roles")))
        self.send_response(response.status_code)
        self.end_headers()


@pytest.fixture
def site(tmp_path):
    with ExitStack() as stack:
        yield Site(tmp_path, stack)


@pytest.fixture
def webhook(site):
    with HTTPServer(("127.0.0.1", 0), Webhook) as server:
        server.authenticate, server.calls = protect(auth_token.filter_factory, **site.authtoken("webhook")), Queue()
        Thread(target=server.serve_forever).start()
        yield server
        server.shutdown()


@pytest.fixture
def images(site):
    """The URL of the images of a Glance that is in the catalog."""
    with glance(site.folder / "glance", site.authtoken("image")) as url:
        service_id = site.cloud.services["image"]
        site.cloud.create("endpoint", service_id=service_id, url=url, interface="public", region_id="RegionOne")
        yield f"{url}/v2/images"


def role_names(grant):
    return [role["name"] for role in grant["roles"]]


def test_an_aodh_alarm_acts_under_a_grant(site, webhook):
    aodh, trustee = site.install(Aodh)
    owner, colleague = site.owner, site.colleague

    def create_alarm(user, name):
        fields = {"name": name, "type": "event", "event_rule": {"event_type": name}, "repeat_actions": True}
        fields["alarm_actions"] = [f"trust+http://127.0.0.1:{webhook.server_port}/{name}"]
        return f"{aodh.url}/v2/alarms/{call(user, 'POST', f'{aodh.url}/v2/alarms', json=fields)['alarm_id']}"

    with aodh.api():
        old_alarm = create_alarm(colleague, "old")
    client_id = site.switch_to_grants(aodh, trustee)

    with aodh.api(), aodh.workers():
        new_alarm = create_alarm(owner, "new")
        [grant] = site.grants()
        assert (grant["grantee"]["client_id"], role_names(grant)) == (client_id, ["member", "reader"])
        assert len(site.trusts()) == 1

        for name, user in (("new", owner), ("old", colleague)):
            aodh.publish(name, owner.project_id)
            path, user_id, roles = webhook.calls.get(timeout=60)
            assert (path, user_id) == (f"/{name}", user.id)
            labels = ["actor:service", f"actor:service:{client_id}"] if path == "/new" else []
            assert sorted(roles.split(",")) == [*labels, "member", "reader"]
        assert site.redemptions() == {(owner.id, client_id)}

        owner.unassign("member")
        aodh.publish("new", owner.project_id)
        log = aodh.folder / "notifier.log"
        poll(lambda: "the grant is disabled (role_lost)" in log.read_text(), what="Aodh logs the refusal", limit=60)
        assert (webhook.calls.qsize(), site.grants()[0]["disabled_reason"]) == (0, "role_lost")

        for alarm in (new_alarm, old_alarm):
            call(colleague, "DELETE", alarm)
        assert (site.grants(), site.trusts()) == ([], [])


def test_a_mistral_cron_trigger_acts_under_a_grant(site, images):
    mistral, trustee = site.install(Mistral)
    owner, colleague, api = site.owner, site.colleague, f"{mistral.url}/v2"

    def create_trigger(user, name, **fields):
        fields |= {"name": name, "workflow_name": "create_image", "workflow_input": json.dumps({"name": name})}
        call(user, "POST", f"{api}/cron_triggers", json=fields | {"pattern": EVERY_FIVE_SECONDS})

    def wait_for_image(name):
        url = f"{images}?name={name}"
        poll(lambda: call(colleague, "GET", url)["images"], what=f"the trigger {name!r} creates an image", limit=60)

    with mistral.api():
        call(owner, "POST", f"{api}/workflows", data=WORKFLOW, headers={"Content-Type": "text/plain"})
        create_trigger(colleague, "old")
    client_id = site.switch_to_grants(mistral, trustee)

    with mistral.api(), mistral.workers("engine", "executor"), mistral.workers("periodic"):
        wait_for_image("old")
        assert (len(site.trusts()), site.grants()) == (1, [])
        call(colleague, "DELETE", f"{api}/cron_triggers/old")
        assert site.trusts() == []

        create_trigger(owner, "once", remaining_executions=1)
        wait_for_image("once")
        poll(lambda: not site.grants(), what="the last execution deletes the grant", limit=60)
        assert site.redemptions() == {(owner.id, client_id)}

        create_trigger(owner, "repeated")
        [grant] = site.grants()
        assert (grant["grantee"]["client_id"], role_names(grant)) == (client_id, ["member", "reader"])
        wait_for_image("repeated")
        call(colleague, "DELETE", f"{api}/cron_triggers/repeated")
        assert site.grants() == []

        create_trigger(owner, "stopped")
        owner.unassign("member")
        log = mistral.folder / "periodic.log"
        poll(lambda: "the grant is disabled (role_lost)" in log.read_text(), what="Mistral logs the refusal", limit=60)
        call(colleague, "DELETE", f"{api}/cron_triggers/stopped")
        assert [grant["disabled_reason"] for grant in site.grants()] == ["role_lost"]
