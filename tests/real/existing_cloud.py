"""A Keystone that Moorage does not manage, set up the way a cloud's owner would.

Apache (mod_proxy_uwsgi, mod_auth_openidc, mod_auth_mellon) serves two uWSGI workers under a URL prefix, with MariaDB
and memcached behind them. `[auth] methods` keeps its default. Keystone and Apache each run in a bubblewrap sandbox, so
that files are installed at their usual paths:

    in the test        for Keystone and Apache
    etc                /etc/keystone
    domains            /etc/keystone/domains
    settings           /etc/keystone/keystone.conf.d
    trusted_cas        /etc/ssl/certs/ca-certificates.crt
    apache             /etc/apache2 (Apache only)
    includes           /etc/apache2/keystone.d (Apache only; the virtual host includes *.conf)

Changes to these files take effect at `restart()`.
"""

import fcntl
import hashlib
import http.client
import json
import shutil
import socket
import ssl
import subprocess
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml
from tests.delegation.releases.hosts import RELEASES
from tests.real import keystone
from tests.real.apache import HTTPD
from tests.real.certificates import Authority
from tests.real.database import NAME, USER
from tests.real.keystone import PASSWORD
from tests.real.login import login_body
from tests.real.mariadb import MariaDb
from tests.real.ports import free_port
from tests.real.process import Command, poll, running
from tests.real.unprivileged import program

from moorage.node.images.store import default_cache

CLOUD = "existing"
"""The entry in clouds.yaml."""
REGION = "RegionOne"
ADMIN_PROJECT = {"project": {"name": "admin", "domain": {"id": "default"}}}
SOCKET = "/run/keystone/uwsgi.sock"
TRUSTED_CAS = "/etc/ssl/certs/ca-certificates.crt"
MODULES = (
    *("mpm_event", "authn_core", "authz_core", "authz_user", "authz_host", "alias", "env", "headers", "setenvif"),
    *("rewrite", "proxy", "proxy_uwsgi", "socache_shmcb", "ssl", "auth_openidc", "auth_mellon"),
)

KEYSTONE_CONF = """\
[DEFAULT]
use_stderr = true
[database]
connection = mysql+pymysql://{user}:{database.password}@127.0.0.1:{database.port}/{name}
[identity]
password_hash_rounds = 4
domain_specific_drivers_enabled = true
domain_config_dir = /etc/keystone/domains
domain_configurations_from_database = {from_database}
"""
CACHE_CONF = """\
[cache]
enabled = true
backend = dogpile.cache.pymemcache
memcache_servers = 127.0.0.1:{port}
"""
APACHE_CONF = """\
{modules}
ServerName {origin}
Listen 127.0.0.1:{port}
PidFile /tmp/apache2.pid
DefaultRuntimeDir /tmp
DocumentRoot /tmp
ErrorLog /dev/stderr
CustomLog /dev/stdout "%m %U %>s"
StartServers 1
<VirtualHost 127.0.0.1:{port}>
    ServerName {origin}
    {tls}
    ProxyPass {prefix}/ "unix:{socket}|uwsgi://keystone/" retry=0
    IncludeOptional /etc/apache2/keystone.d/*.conf
</VirtualHost>
"""
APACHE_TLS = """\
SSLEngine on
    SSLCertificateFile /etc/apache2/server.crt
    SSLCertificateKeyFile /etc/apache2/server.key"""


@dataclass(frozen=True)
class Response:
    status: int
    body: Any
    """Parsed JSON, or the text of any other body."""
    headers: http.client.HTTPMessage

    @property
    def token(self) -> str:
        assert self.status == 201, self.body
        return self.headers["X-Subject-Token"]


@dataclass
class ExistingCloud:
    """The administrator is `admin` in the domain `Default`, with a role on the project `admin` and on the system."""

    folder: Path
    port: int
    prefix: str
    database: MariaDb
    memcached_port: int
    packages: Path | None = None
    authority: Authority | None = None
    """The CA of Apache's certificate, if it serves TLS."""
    domain_configurations_from_database: bool = False
    """Takes effect at the next `restart()`."""
    password: str = PASSWORD
    _servers: ExitStack = field(default_factory=ExitStack, init=False)
    _token: str = field(default="", init=False)

    @property
    def origin(self) -> str:
        return f"{'https' if self.authority else 'http'}://127.0.0.1:{self.port}"

    @property
    def url(self) -> str:
        return f"{self.origin}{self.prefix}/v3"

    @property
    def etc(self) -> Path:
        return self.folder / "etc"

    @property
    def domains(self) -> Path:
        return self.etc / "domains"

    @property
    def settings(self) -> Path:
        return self.etc / "keystone.conf.d"

    @property
    def apache(self) -> Path:
        return self.folder / "apache"

    @property
    def includes(self) -> Path:
        return self.apache / "keystone.d"

    @property
    def trusted_cas(self) -> Path:
        """The system's CA bundle. It starts with only `authority`, if there is one."""
        return self.folder / "trusted-cas.crt"

    @property
    def clouds_yaml(self) -> Path:
        """Has the administrator's password login as the cloud CLOUD."""
        return self.folder / "clouds.yaml"

    def request(self, method: str, path: str, body: Any = None, headers: Mapping[str, str] | None = None) -> Response:
        """Send an anonymous request. `path` follows /v3. Redirects are not followed."""
        if self.authority:
            context = ssl.create_default_context(cadata=self.authority.pem.decode())
            connection = http.client.HTTPSConnection("127.0.0.1", self.port, timeout=60, context=context)
        else:
            connection = http.client.HTTPConnection("127.0.0.1", self.port, timeout=60)
        try:
            data = None if body is None else json.dumps(body)
            all_headers = {"Content-Type": "application/json", **(headers or {})}
            connection.request(method, f"{self.prefix}/v3{path}", data, all_headers)
            response = connection.getresponse()
            text = response.read().decode()
        finally:
            connection.close()
        is_json = text and "json" in response.headers.get_content_type()
        return Response(response.status, json.loads(text) if is_json else text, response.headers)

    def flush_cache(self) -> None:
        with socket.create_connection(("127.0.0.1", self.memcached_port)) as cache:
            cache.sendall(b"flush_all\r\n")
            assert cache.recv(4) == b"OK\r\n"

    def login(self, user: str, password: str, domain: str = "Default", scope: Any = None) -> Response:
        return self.request("POST", "/auth/tokens", login_body(user, password, domain, scope or None))

    def roles_in(self, scope: Any, login: Response) -> set[str]:
        """Return the roles that an unscoped login gets in a scope, or none if Keystone refuses that scope."""
        auth = {"identity": {"methods": ["token"], "token": {"id": login.token}}, "scope": scope}
        response = self.request("POST", "/auth/tokens", {"auth": auth})
        return set() if response.status == 401 else {role["name"] for role in response.body["token"]["roles"]}

    def admin_request(self, method: str, path: str, body: Any = None) -> Response:
        """Send a request with the administrator's project token, which is renewed if Keystone refuses it."""
        if self._token:
            response = self.request(method, path, body, {"X-Auth-Token": self._token})
            if response.status != 401:
                return response
        self._token = self.login("admin", self.password, scope=ADMIN_PROJECT).token
        return self.request(method, path, body, {"X-Auth-Token": self._token})

    def admin(self, method: str, path: str, body: Any = None) -> Any:
        """Like `admin_request`, but asserts success and returns only the body."""
        response = self.admin_request(method, path, body)
        assert response.status < 300, f"{method} {path}: {response.status} {response.body}"
        return response.body

    def manage(self, *arguments: str) -> str:
        """Run keystone-manage on this cloud's files and database, and return its output."""
        argv = [*self._keystone_sandbox(), "keystone-manage", *arguments]
        result = subprocess.run(argv, capture_output=True, text=True, check=False)
        assert result.returncode == 0, result.stderr[-3000:]
        return result.stdout

    def start(self) -> None:
        """Start Keystone and Apache. They log to keystone.log and apache.log in `folder`."""
        self._write_keystone_conf(CACHE_CONF.format(port=self.memcached_port))
        older = self.packages and not (self.packages / "keystone/wsgi").exists()
        uwsgi = [
            *("uwsgi", "--socket", SOCKET, "--module", keystone.OLDER_APPLICATION if older else keystone.APPLICATION),
            *("--master", "--processes", "2", "--enable-threads", "--lazy-apps", "--need-app"),
            *("--buffer-size", "65535", "--die-on-term", "--disable-logging"),
        ]
        apache = [program(HTTPD, "apache2-bin"), "-DFOREGROUND", "-f", "/etc/apache2/apache2.conf"]
        workers = self._servers.enter_context(
            running(Command("keystone", [*self._keystone_sandbox(), *uwsgi], self.folder))
        )
        self._servers.enter_context(
            running(Command("apache", [*self._apache_sandbox(), *apache], self.folder), port=self.port)
        )
        workers.wait_until(lambda: self.request("GET", "").status == 200, limit=120)

    def stop(self) -> None:
        """Stop Keystone and Apache. MariaDB and memcached keep running."""
        self._servers.close()
        poll(self._port_is_free, what="Apache's workers, which outlive its sandbox for a moment, have ended")

    def _port_is_free(self) -> bool:
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", self.port)) != 0

    def restart(self) -> None:
        self.stop()
        self.start()

    def _write_keystone_conf(self, cache: str = "") -> None:
        from_database = str(self.domain_configurations_from_database).lower()
        conf = KEYSTONE_CONF.format(user=USER, name=NAME, database=self.database, from_database=from_database)
        (self.etc / "keystone.conf").write_text(conf + cache)

    def _keystone_sandbox(self) -> list[str]:
        image = keystone.image(self.packages)
        sandbox = keystone.sandbox(image, self.folder, self.packages)
        if self.packages:  # the older releases' lock files have no database or cache driver, so lend the image's
            for driver in ("pymysql", "pymemcache"):
                sandbox += ["--ro-bind", f"{image.root}{keystone.PACKAGES}/{driver}", f"/run/drivers/{driver}"]
            sandbox += ["--setenv", "PYTHONPATH", "/run/drivers"]
        return [*sandbox, "--ro-bind", str(self.trusted_cas), TRUSTED_CAS]

    def _apache_sandbox(self) -> list[str]:
        return [
            *("bwrap", "--ro-bind", "/usr", "/usr", "--proc", "/proc", "--dev", "/dev", "--tmpfs", "/tmp"),
            *(word for name in ("bin", "lib", "lib64", "sbin") for word in ("--symlink", f"usr/{name}", f"/{name}")),
            *("--ro-bind", "/etc/hosts", "/etc/hosts", "--ro-bind", str(self.trusted_cas), TRUSTED_CAS),
            *("--ro-bind", str(self.apache), "/etc/apache2", "--ro-bind", str(self.etc), "/etc/keystone"),
            *("--bind", str(self.folder / "run"), "/run/keystone", "--dir", "/var/run", "--chdir", "/"),
            *("--unshare-user", "--uid", "33", "--gid", "33", "--unshare-pid", "--unshare-ipc"),
            *("--die-with-parent", "--as-pid-1", "--clearenv"),
        ]

    def _write_files(self) -> None:
        keystone.prepare(self.folder, "")
        self._write_keystone_conf()
        self.settings.mkdir(exist_ok=True)
        self.includes.mkdir(parents=True, exist_ok=True)
        self.trusted_cas.write_bytes(self.authority.pem if self.authority else b"")
        if self.authority:
            self.authority.issue(self.apache, "server")
        conf = APACHE_CONF.format(
            modules="\n".join(f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so" for name in MODULES),
            origin=self.origin,
            port=self.port,
            tls=APACHE_TLS if self.authority else "",
            prefix=self.prefix,
            socket=SOCKET,
        )
        (self.apache / "apache2.conf").write_text(conf)
        auth = {"auth_url": self.url, "username": "admin", "password": self.password, "project_name": "admin"}
        entry = {"auth": auth | {"user_domain_name": "Default", "project_domain_name": "Default"}}
        entry |= {"region_name": REGION} | ({"cacert": str(self.trusted_cas)} if self.authority else {})
        self.clouds_yaml.write_text(yaml.safe_dump({"clouds": {CLOUD: entry}}))


def migrated_data(packages: Path | None) -> Path:
    """MariaDB's data directory after db_sync and bootstrap. It is built once for each Keystone and MariaDB."""
    bootstrap = ["bootstrap", "--bootstrap-password", PASSWORD, "--bootstrap-region-id", REGION]
    for interface in ("public", "internal"):
        bootstrap += [f"--bootstrap-{interface}-url", keystone.URL]
    server = Path("/usr/sbin/mariadbd")
    inputs = [KEYSTONE_CONF, str(keystone.image().root), str(packages), *bootstrap]
    inputs.append(str(Path(program(server, "mariadb-server")).stat().st_mtime))
    cached = default_cache().with_name(f"existing-cloud-{hashlib.sha256(repr(inputs).encode()).hexdigest()[:12]}")
    with cached.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not cached.exists():
            with tempfile.TemporaryDirectory(dir=cached.parent, prefix=".cloud-") as name:
                database = MariaDb(Path(name) / "mariadb", free_port())
                cloud = ExistingCloud(Path(name), 0, "", database, 0, packages)
                cloud._write_files()
                try:
                    database.create()
                    cloud.manage("db_sync")
                    cloud.manage(*bootstrap)
                finally:
                    database.stop()
                database.data.rename(cached)
    return cached


@contextmanager
def existing_cloud(
    folder: Path,
    *,
    release: int = 30,
    prefix: str = "/identity",
    authority: Authority | None = None,
    domain_configurations_from_database: bool = False,
    start: bool = True,
    data: Path | None = None,
) -> Iterator[ExistingCloud]:
    """Serve a new cloud from `folder`. `release` is Keystone's major version, and `prefix` may be empty.

    With `start=False`, Keystone and Apache wait for `start()`, so that files can be installed without a restart.
    `data` is a MariaDB data directory to copy instead of that of an empty cloud.
    """
    [pinned] = (candidate for candidate in RELEASES if candidate.keystone.startswith(f"{release}."))
    packages = None if pinned is RELEASES[-1] else pinned.keystone_packages()
    database = MariaDb(folder / "mariadb", free_port())
    cloud = ExistingCloud(
        folder, free_port(), prefix, database, free_port(), packages, authority, domain_configurations_from_database
    )
    cloud._write_files()
    shutil.copytree(data or migrated_data(packages), database.data)
    database.temporary.mkdir()
    memcached = [program(Path("/usr/bin/memcached"), "memcached"), "--listen=127.0.0.1", "--user=nobody"]
    memcached += [f"--port={cloud.memcached_port}"]
    with ExitStack() as stack:
        stack.enter_context(running(Command("memcached", memcached, folder), port=cloud.memcached_port))
        stack.callback(database.stop)
        database.start()
        database.sql(f"UPDATE {NAME}.endpoint SET url = '{cloud.url}'")
        stack.callback(cloud.stop)
        if start:
            cloud.start()
        yield cloud
