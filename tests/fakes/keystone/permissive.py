"""An in-memory Keystone under the prefix /identity, for what a real one makes slow or hard to arrange."""

import json
import re
import ssl
import threading
from contextlib import contextmanager
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qsl, unquote, urlsplit

PASSWORD = "hunter2-xyzzy"
PROVIDERS, MAPPINGS = "/OS-FEDERATION/identity_providers", "/OS-FEDERATION/mappings"
DEFAULT = {"id": "default", "name": "Default"}
ROLES = {name: {"id": f"{name}-id", "name": name, "domain_id": None} for name in ("admin", "member")}


def rule(*remote, **local):
    entries = [{"type": entry} if isinstance(entry, str) else entry for entry in remote]
    return {"remote": entries, "local": [local or {"user": {"name": "{0}"}}]}


class FakeKeystone:
    """`objects` maps paths to objects. `intercept` may return a response of its own for `METHOD /path`."""

    def __init__(self):
        self.url = ""
        self.objects = {"/domains/default": DEFAULT} | {f"/roles/{role['id']}": role for role in ROLES.values()}
        self.assignments = []
        self.requests = []
        self.logins = []
        self.truncated = set()
        self.password = PASSWORD
        self.passes_header = lambda name: True
        self.intercept = lambda request: None

    @property
    def environment(self):
        return {
            "OS_AUTH_URL": self.url,
            "OS_AUTH_TYPE": "v3password",
            "OS_USERNAME": "admin",
            "OS_USER_DOMAIN_NAME": "Default",
            "OS_PASSWORD": PASSWORD,
            "OS_SYSTEM_SCOPE": "all",
        }

    def add_domain(self, name, **ldap):
        id = f"domain-{len(self.objects)}"
        self.objects[f"/domains/{id}"] = {"id": id, "name": name}
        if ldap:
            self.objects[f"/domains/{id}/config"] = {"identity": {"driver": "ldap"}, "ldap": ldap}
        return id

    def add_provider(self, id, *rules, protocol="openid", attribute=None, **fields):
        provider = {"id": id, "enabled": True, "remote_ids": [f"https://idp{len(self.objects)}.example.org"]}
        self.objects[f"{PROVIDERS}/{id}"] = provider | {"domain_id": self.add_domain(id)} | fields
        self.objects[f"{MAPPINGS}/{id}"] = {"id": id, "rules": [*rules]}
        route = {"id": protocol, "mapping_id": id, "remote_id_attribute": attribute}
        self.objects[f"{PROVIDERS}/{id}/protocols/{protocol}"] = route

    def add_users(self, count, role):
        """Each user has the role on a project of their own, and a trust that never expires."""
        for number in range(count):
            id = f"{role}-{number:026}"
            user, project = ({"id": id, "name": f"{kind}-{number}", "domain": DEFAULT} for kind in ("user", "project"))
            link = f"{self.url}/projects/{id}/users/{id}/roles/{role}-id"
            self.assignments.append(
                {"user": user, "role": ROLES[role], "scope": {"project": project}, "links": {"assignment": link}}
            )
            trust = {
                "id": id,
                "trustor_user_id": id,
                "trustee_user_id": "heat",
                "expires_at": None,
                "roles": [ROLES[role]],
            }
            self.objects[f"/OS-TRUST/trusts/{id}"] = trust

    def respond(self, method, path, query, headers, body):
        # A query for a provider's users is told apart, because it never reaches a directory.
        self.requests.append(f"{method} {path}" + ("?idp_id" if "idp_id" in query else ""))
        if response := self.intercept(f"{method} {path}"):
            return response
        if method == "POST":
            return self._log_in(path, headers, body)
        if method == "GET":
            return self._read(path, query)
        if method != "PUT" and path not in self.objects:
            return error(404)
        if method == "DELETE":
            self.objects = {key: item for key, item in self.objects.items() if not f"{key}/".startswith(f"{path}/")}
            return 204, None
        ((name, fields),) = body.items()
        self.objects[path] = self.objects.get(path, {"id": path.rpartition("/")[2]}) | fields
        return 200, {name: self.objects[path]}

    def _read(self, path, query):
        parent, _, last = path.rpartition("/")
        if path in self.objects:
            return 200, {"config" if last == "config" else parent.rpartition("/")[2][:-1]: self.objects[path]}
        if last == "role_assignments":
            return 200, {last: self.assignments}
        if last == "config" or parent == "/groups":
            return error(404)
        items = [item for key, item in self.objects.items() if key.rpartition("/")[0] == path]
        items = [item for item in items if all(item.get(key) == query[key] for key in query.keys() - {"limit"})]
        return 200, {last: items[:1], "truncated": True} if path in self.truncated else {last: items}

    def _log_in(self, path, headers, body):
        if found := re.fullmatch(f"{PROVIDERS}/(.+)/protocols/(.+)/auth", path):
            return self._federated_login(found[2], found[1], found[2], headers)
        self.logins.append(body["auth"])
        identity = body["auth"]["identity"]
        (method,) = identity["methods"]
        if method != "password":
            return self._federated_login(method, *identity[method].values(), headers)
        if identity["password"]["user"]["password"] != self.password:
            return error(401)
        user = {"id": "admin", "name": "admin", "domain": DEFAULT}
        token = {"user": user, "system": {"all": True}, "roles": [ROLES["admin"]], "methods": [method]}
        return 201, {"token": token | {"expires_at": "2999-01-01T00:00:00Z"}}

    def _federated_login(self, method, provider, protocol, headers):
        if method != "mapped":
            return error(401)
        if not self.objects[f"{PROVIDERS}/{provider}"]["enabled"]:
            return error(403)
        variables = {"HTTP_" + name.upper().replace("-", "_") for name in headers if self.passes_header(name)}
        attribute = self.objects[f"{PROVIDERS}/{provider}/protocols/{protocol}"].get("remote_id_attribute")
        return error(403 if attribute in variables else 401)


def error(status):
    return status, {"error": {"code": status, "message": f"status {status}", "title": "Error"}}


@contextmanager
def serving(certificate=None, fake=None):
    fake = fake or FakeKeystone()

    class Handler(BaseHTTPRequestHandler):
        def serve(self):
            url, body = urlsplit(self.path), self.rfile.read(int(self.headers.get("Content-Length") or 0))
            status, document = error(404)
            if url.path.startswith("/identity/v3/"):
                path, query = unquote(url.path.removeprefix("/identity/v3")), dict(parse_qsl(url.query))
                status, document = fake.respond(self.command, path, query, self.headers, json.loads(body or "null"))
            if not status:  # drop the connection
                return
            content = b"" if document is None else json.dumps(document).encode()
            self.send_response(status)
            self.send_header("X-Subject-Token", "the-token")
            self.send_header("Content-Type", "application/json")
            self.send_header("Content-Length", str(len(content)))
            self.end_headers()
            self.wfile.write(content)

        do_GET = do_POST = do_PUT = do_PATCH = do_DELETE = serve

        def log_message(self, *_):
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        if certificate:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(*certificate)
            server.socket = context.wrap_socket(server.socket, server_side=True)
        fake.url = f"http{'s' if certificate else ''}://127.0.0.1:{server.server_port}/identity/v3"
        thread = threading.Thread(target=server.serve_forever, args=(0.01,))
        thread.start()
        try:
            yield fake
        finally:
            server.shutdown()
            thread.join()
