"""A Keystone behind a TLS gateway, which is driven by commands as a user would. Its manifests are in `cloud`."""

import os
import re
import ssl
import subprocess
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path

import requests
import yaml
from demos.steps import Commands
from tests.e2e.example import QUICK
from tests.e2e.federation.browser import Browser
from tests.e2e.federation.federated_keystone import DASHBOARD, REDIRECT, websso
from tests.real import glance
from tests.real.certificates import Authority
from tests.real.gateway import gateway
from tests.real.ports import free_port

from moorage.demo.runner import MOORAGE

GATEWAY = "127.0.0.40"
PROJECT = "research"
"""An empty project in the domain Default."""


@dataclass
class SignOnCloud(Commands):
    """`ca.crt` in the folder is the CA of every server, and `admin.yaml` is the administrator's clouds.yaml."""

    authority: Authority
    base: str

    @property
    def variables(self):
        files = {"OS_CLIENT_CONFIG_FILE": "admin.yaml", "SSL_CERT_FILE": "trusted.crt"}
        return super().variables | {name: str(self.folder / file) for name, file in files.items()}

    @property
    def redirect_uri(self):
        return self.base + REDIRECT

    def apply(self):
        self.moorage("apply -f cloud")
        self.moorage("wait -f cloud --timeout 10m")

    @contextmanager
    def editing(self, file):
        """Yield the spec of the last resource in a file of `cloud`, and save it."""
        path = self.folder / "cloud" / file
        documents = list(yaml.safe_load_all(path.read_text()))
        yield documents[-1]["spec"]
        path.write_text(yaml.safe_dump_all(documents))

    def new_browser(self):
        return Browser(ssl.create_default_context(cadata=self.authority.pem.decode()))

    def websso(self, backend):
        """The dashboard's link for `acme`, which uses OIDC, or `corp`, which uses SAML."""
        return websso(self.base, backend, DASHBOARD)

    def request(self, method, path, token="", **body):
        headers = {"X-Auth-Token": token} if token else {}
        ca_file = str(self.folder / "ca.crt")
        url = f"{self.base}/v3{path}"
        return requests.request(method, url, json=body or None, headers=headers, verify=ca_file, timeout=60)

    def authenticate(self, method, credential, project=""):
        scope = {"scope": {"project": {"name": project, "domain": {"id": "default"}}}} if project else {}
        return self.request(
            "POST", "/auth/tokens", auth={"identity": {"methods": [method], method: credential}, **scope}
        )

    def admin_token(self):
        admin = yaml.safe_load((self.folder / "admin.yaml").read_text())["clouds"]["moorage"]["auth"]
        user = {"name": admin["username"], "password": admin["password"], "domain": {"id": "default"}}
        return self.authenticate("password", {"user": user}, "admin").headers["X-Subject-Token"]

    def roles(self, token, project=PROJECT):
        """The roles that an unscoped token gets on a project."""
        scoped = self.authenticate("token", {"id": token}, project).json().get("token", {})
        return {role["name"] for role in scoped.get("roles", ())}

    def openstack(self, clouds_file, arguments, approve):
        """Run the `openstack` command. `approve` is called with the link of its device login."""
        argv = [glance.environment() / "bin/openstack", *arguments.split()]
        return self._run(argv, approve, {"OS_CLIENT_CONFIG_FILE": clouds_file})

    def explain_login(self, arguments, open_link, **variables):
        """Run `explain-login`. `open_link` logs in, and returns the text to paste."""
        argv = [*MOORAGE, "keystone", "explain-login", *arguments.split()]
        return self._run(argv, open_link, self.variables | variables)

    def _run(self, argv, open_link, variables):
        inherited = {name: value for name, value in os.environ.items() if not name.startswith("OS_")}
        variables |= {"XDG_CACHE_HOME": str(self.folder / "cache")}
        return run_with_link(argv, open_link, cwd=self.folder, env=inherited | variables)


def run_with_link(argv, open_link, **options):
    """Pass the first link on a command's standard error to `open_link`, and its result to the command's input."""
    pipes = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)

    with subprocess.Popen(argv, bufsize=0, **pipes, **options) as process:
        try:
            prompt = ""
            reply = None
            for line in process.stderr:
                prompt += line.decode()
                if link := re.search(r"https://\S+$", line.decode()):
                    reply = open_link(link[0])
                    break
            output, errors = process.communicate(reply and reply.encode(), timeout=120)
        finally:
            process.kill()

    return subprocess.CompletedProcess(argv, process.returncode, output.decode(), prompt + errors.decode())


@contextmanager
def sign_on_cloud(folder, *, quick=True, prepare=None):
    """Without `quick`, the manifest stays as `init` wrote it. `prepare` can edit the cloud before its first apply."""
    port = free_port(GATEWAY)
    published = free_port()
    cloud = SignOnCloud(folder, Authority(), f"https://{GATEWAY}:{port}")
    (folder / "ca.crt").write_bytes(cloud.authority.pem)

    # The operator checks the public endpoint with the system's CAs, which image builds need too.
    system_cas = Path(ssl.get_default_verify_paths().cafile or requests.certs.where()).read_bytes()
    (folder / "trusted.crt").write_bytes(cloud.authority.pem + system_cas)

    with ExitStack() as stack:
        behind = [f"http://127.0.0.1:{published}"]
        stack.enter_context(gateway(folder / "gateway", cloud.authority, behind, host=GATEWAY, port=port))
        cloud.moorage(
            f"up -d --data data --publish openstack/keystone={published} --allow-private-networks 127.0.0.0/24"
        )
        stack.callback(cloud.moorage, "down --data data")

        cloud.moorage(f"init keystone --public-url {cloud.base} --dashboard {DASHBOARD} --out cloud")
        if quick:
            with cloud.editing("keystone.yaml") as spec:
                spec |= QUICK
        if prepare:
            prepare(cloud)
        cloud.apply()

        cloud.moorage("keystone credentials -n openstack --out admin.yaml")
        cloud.request("POST", "/projects", cloud.admin_token(), project={"name": PROJECT}).raise_for_status()
        yield cloud
