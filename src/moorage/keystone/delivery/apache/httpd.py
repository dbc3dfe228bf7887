"""Render httpd-base.conf, the sidecar configuration that is independent of backends.

Apache runs unprivileged and writes only to /tmp. Its start command sets POD_IP to the host to listen on.
"""

from typing import Final

from moorage.keystone.backend_settings.federation.sidecar import FOLDER, PublicUrl
from moorage.render import apache

_MODULES: Final = (
    "mpm_event", "authn_core", "authz_core", "authz_user", "alias", "allowmethods", "headers", "reqtimeout", "proxy",
    "proxy_http", "auth_openidc", "auth_mellon", "lua",
)  # fmt: skip
_LIBRARIES: Final = "/usr/lib/apache2/modules"
_TEMPORARY: Final = "/tmp"  # noqa: S108 - private to the pod
OWN_ADDRESS: Final = "${POD_IP}:5050"
"""Contains the only variable that Apache is meant to expand."""


def httpd_conf(base: PublicUrl | None) -> str:
    """Render the file. ServerName includes https behind TLS, because mellon builds its URLs from it."""
    return apache.text((_process(base), tuple(map(_load, _MODULES)), _limits(), (f"Include {FOLDER}/conf.d/*.conf",)))


def _process(base: PublicUrl | None) -> apache.Lines:
    return (
        apache.directive("ServerRoot", FOLDER),
        apache.directive("PidFile", f"{_TEMPORARY}/apache2.pid"),
        apache.directive("DefaultRuntimeDir", _TEMPORARY),
        apache.directive("Mutex", f"file:{_TEMPORARY}", "default"),
        apache.directive("ServerName", _server_name(base)),
        f"Listen {OWN_ADDRESS}",
        apache.directive("ErrorLog", "/dev/stderr"),
        apache.directive("LogLevel", "warn"),
        apache.directive("DocumentRoot", "/var/www/html"),
        apache.directive("ServerTokens", "Prod"),
        apache.directive("TraceEnable", "Off"),
    )


def _server_name(base: PublicUrl | None) -> str:
    if base is None:
        return "localhost"
    return f"https://{base.host}:{base.port or 443}" if base.scheme == "https" else base.authority


def load_if_installed(name: str) -> apache.Lines:
    """Build the directives that load a module which Debian and Ubuntu install with Apache, but do not enable."""
    installed = apache.section("IfFile", f"{_LIBRARIES}/mod_{name}.so", (_load(name),))
    return apache.section("IfModule", f"!{name}_module", installed)


def _load(name: str) -> str:
    return apache.directive("LoadModule", f"{name}_module", f"{_LIBRARIES}/mod_{name}.so")


def _limits() -> apache.Lines:
    """Limit concurrency, but allow long headers: sessions span several 4 kB cookies, and claims are headers."""
    return (
        # A terminating pod closes idle connections, losing requests in transit (5 of 19,000 in four rollouts).
        apache.directive("KeepAlive", "Off"),
        apache.directive("StartServers", "1"),
        apache.directive("ThreadsPerChild", "25"),
        apache.directive("MinSpareThreads", "25"),
        apache.directive("MaxSpareThreads", "75"),
        apache.directive("MaxRequestWorkers", "200"),
        # Slow clients occupy workers. They get these many seconds, extended only at MinRate bytes per second.
        apache.directive("RequestReadTimeout", "header=20-40,MinRate=500", "body=20,MinRate=500"),
        apache.directive("LimitRequestLine", "16380"),
        apache.directive("LimitRequestFields", "200"),
        apache.directive("LimitRequestFieldSize", "65535"),
    )
