"""Load a connection from kubeconfig files or the pod's service account, following client-go's rules.

Proxy variables apply only to kubeconfig files. In a pod, they are usually meant for servers outside the cluster.
"""

import base64
import binascii
import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from moorage.core import yamltext
from moorage.core.errors import InputError
from moorage.core.secret import SecretText
from moorage.core.urls import url_fault
from moorage.core.yamltext import decode
from moorage.process.files import MEDIUM_FILE, read_limited

from .credentials import Credentials, ExecPlugin, ExecSpec, Fixed, TokenFile, basic, bearer
from .proxy import proxy_for
from .tls import NO_SECRET, SYSTEM_TLS, Tls

_ACCOUNT = Path("/var/run/secrets/kubernetes.io/serviceaccount")
_PEM_BLOCK = re.compile(rb"-----BEGIN [A-Z0-9 ]+-----.*?-----END [A-Z0-9 ]+-----", re.DOTALL)
_LOADER: Any = getattr(yaml, "CSafeLoader", yaml.SafeLoader)  # 0.3 ms per kubeconfig instead of 5 ms


@dataclass(frozen=True)
class Connection:
    """An API server's address and the credentials for it. `headers` are used only for impersonation."""

    server: str
    tls: Tls = SYSTEM_TLS
    credentials: Credentials = field(default_factory=Fixed)
    namespace: str = "default"
    headers: tuple[tuple[str, str], ...] = ()
    proxy: SecretText = NO_SECRET


def in_cluster(account: Path = _ACCOUNT, environ: Mapping[str, str] | None = None) -> Connection:
    """Connect as the pod's service account, rereading the token as the kubelet renews it.

    Raises InputError if no service account is mounted.
    """
    env = os.environ if environ is None else environ
    host = env.get("KUBERNETES_SERVICE_HOST")
    port = env.get("KUBERNETES_SERVICE_PORT")
    token = account / "token"
    authorities = account / "ca.crt"
    if not host or not port or not token.exists():
        raise InputError("in-cluster", "no service account is mounted here", "Pass --kubeconfig outside a cluster")
    namespace = account / "namespace"
    return Connection(
        server=f"https://{f'[{host}]' if ':' in host else host}:{port}",
        tls=Tls(authorities=_read(authorities) if authorities.exists() else ""),
        credentials=TokenFile(token),
        namespace=_read(namespace).strip() if namespace.exists() else "default",
    )


def load_kubeconfig(
    path: str | Path | None = None, context: str | None = None, environ: Mapping[str, str] | None = None
) -> Connection:
    """Load a kubeconfig context, by default `current-context`.

    Without `path`, read the files in KUBECONFIG, or else `~/.kube/config`. Raises InputError if a file is missing or
    unreadable, or lacks the context, cluster or user.
    """
    env = os.environ if environ is None else environ
    merged, files = _merge(kubeconfig_paths(path, env), explicit=path is not None)
    return _connection(merged, context, files, env)


def parse_kubeconfig(text: str, source: str) -> Connection:
    """Load the current context of a kubeconfig that comes from the cluster. `source` names it in errors.

    Raises InputError unless it is self-contained: otherwise its author could run programs in this process, or send its
    files, such as the service account token, to any server.
    """
    merged = _Merged()
    _merge_text(merged, text, source)
    for entry in (*merged.maps["clusters"].values(), *merged.maps["users"].values()):
        for name in (*_PATH_FIELDS, "exec", "auth-provider"):
            if entry.get(name):
                fix = "Embed a token or certificate, as `kubectl config view --minify --flatten` does"
                raise InputError(source, f"{name} is not allowed, because it reads a file or runs a program", fix)
    if not merged.current:
        raise InputError(source, "no current-context is set", "Set current-context")
    try:
        connection = _connection(merged, None, source, {})
    except (TypeError, AttributeError) as error:
        raise InputError(source, "a field has the wrong type", "Check it with `kubectl config view`") from error
    if why := url_fault(connection.server):
        raise InputError(source, f"server {why}")
    return connection


def _connection(merged: _Merged, context: str | None, files: str, environ: Mapping[str, str]) -> Connection:
    name = context or merged.current
    if not name:
        raise InputError(files, "no current-context is set", "Pass --context or set current-context")
    entry = merged.entry("contexts", name, files)
    cluster = merged.entry("clusters", str(entry.get("cluster", "")), files)
    user = merged.entry("users", str(entry["user"]), files) if entry.get("user") else {}
    server = str(cluster.get("server") or "")
    if not server:
        raise InputError(files, f"cluster {entry.get('cluster')!r} has no server")
    server = (server if "://" in server else f"https://{server}").rstrip("/")
    return Connection(
        server=server,
        proxy=proxy_for(server, str(cluster.get("proxy-url") or ""), environ),
        tls=_tls(cluster, user),
        credentials=_credentials(user, cluster, files),
        namespace=str(entry.get("namespace") or "default"),
        headers=_impersonation(user),
    )


@dataclass
class _Merged:
    """Merged kubeconfig files. The first file that sets a value wins."""

    current: str = ""
    maps: dict[str, dict[str, dict[str, Any]]] = field(
        default_factory=lambda: {"contexts": {}, "clusters": {}, "users": {}}
    )

    def entry(self, section: str, name: str, files: str) -> dict[str, Any]:
        found = self.maps[section].get(name)
        if found is None:
            known = ", ".join(sorted(self.maps[section])) or "none"
            raise InputError(files, f"{section.removesuffix('s')} {name!r} was not found; available: {known}")
        return found


def kubeconfig_paths(path: str | Path | None, environ: Mapping[str, str]) -> Sequence[Path]:
    if path is not None:
        return [Path(path).expanduser()]
    listed = [Path(item).expanduser() for item in environ.get("KUBECONFIG", "").split(os.pathsep) if item]
    return listed or [Path(environ.get("HOME", "~")).expanduser() / ".kube" / "config"]


def _merge(paths: Sequence[Path], *, explicit: bool) -> tuple[_Merged, str]:
    files = os.pathsep.join(map(str, paths))
    present = [item for item in paths if item.exists()]
    if not present:
        fix = (
            ""
            if explicit
            else "Start a machine with `moorage up --detach`, or name a kubeconfig with --kubeconfig or KUBECONFIG."
            " If a machine has lost its data, first run `moorage down` and `moorage restore ARCHIVE`"
        )
        raise InputError(files, "kubeconfig not found", fix)
    merged = _Merged()
    for item in present:
        _merge_text(merged, _read(item), str(item), item.absolute().parent)
    return merged, files


def _merge_text(merged: _Merged, text: str, source: str, folder: Path | None = None) -> None:
    try:
        yamltext.load(text, [])  # refuses deep nesting and alias bombs, but reads scalars differently
        document = yaml.load(text, _LOADER) or {}  # noqa: S506  this is a safe loader
    except yamltext.Unreadable as error:
        raise InputError(f"{source}:{error.line}:{error.column}" if error.line else source, "not YAML") from error
    except (yaml.YAMLError, ValueError) as error:
        mark = getattr(error, "problem_mark", None)
        place = f"{source}:{mark.line + 1}:{mark.column + 1}" if mark else source
        raise InputError(place, "not YAML") from error
    if not isinstance(document, dict):
        raise InputError(source, "not a kubeconfig")
    merged.current = merged.current or str(document.get("current-context") or "")
    for section, singular in (("contexts", "context"), ("clusters", "cluster"), ("users", "user")):
        entries = document.get(section) or ()
        if not isinstance(entries, list | tuple) or not all(_is_entry(item, singular) for item in entries):
            raise InputError(source, f"{section} is not a list of named {section}")
        for item in entries:
            entry = item.get(singular) or {}
            merged.maps[section].setdefault(item["name"], entry if folder is None else _absolute(entry, folder))


def _is_entry(item: Any, singular: str) -> bool:
    named = isinstance(item, dict) and isinstance(item.get("name"), str)
    return named and isinstance(item.get(singular) or {}, dict)


_PATH_FIELDS = ("certificate-authority", "client-certificate", "client-key", "tokenFile")


def _absolute(entry: Mapping[str, Any], folder: Path) -> dict[str, Any]:
    """Resolve paths against the kubeconfig's directory. A plugin's command is a path only if it has a slash."""
    found = dict(entry)
    for name in _PATH_FIELDS:
        if found.get(name):
            found[name] = str(folder / str(found[name]))
    plugin = found.get("exec")
    if plugin and "/" in str(plugin.get("command", "")):
        found["exec"] = {**plugin, "command": str(folder / plugin["command"])}
    return found


def _tls(cluster: Mapping[str, Any], user: Mapping[str, Any]) -> Tls:
    return Tls(
        authorities=_pem(cluster, "certificate-authority"),
        insecure=bool(cluster.get("insecure-skip-tls-verify")),
        server_name=str(cluster.get("tls-server-name") or ""),
        certificate=_pem(user, "client-certificate"),
        key=SecretText(_pem(user, "client-key")),
    )


def _pem(entry: Mapping[str, Any], name: str) -> str:
    """Return a PEM value of a kubeconfig entry, or "".

    `NAME-data` (base64) wins over the file `NAME`. Text around the PEM blocks is dropped, because Python wants ASCII.
    """
    if inline := entry.get(f"{name}-data"):
        try:
            content = base64.b64decode("".join(str(inline).split()), validate=True)
        except (binascii.Error, ValueError) as error:
            raise InputError("kubeconfig", f"{name}-data is not base64 of a PEM text") from error
    else:
        content = _bytes(Path(entry[name])) if entry.get(name) else b""
    return (b"".join(block + b"\n" for block in _PEM_BLOCK.findall(content)) or content).decode(errors="replace")


def _credentials(user: Mapping[str, Any], cluster: Mapping[str, Any], files: str) -> Credentials:
    if user.get("tokenFile"):
        return TokenFile(Path(user["tokenFile"]))
    if user.get("token"):
        return Fixed(bearer(str(user["token"])))
    if user.get("username"):
        return Fixed(basic(str(user["username"]), str(user.get("password") or "")))
    if user.get("exec"):
        return ExecPlugin(_exec_spec(user["exec"], cluster, files))
    if user.get("auth-provider"):
        raise InputError(files, "auth-provider was removed from Kubernetes 1.26", "Use an exec plugin instead")
    return Fixed()


def _exec_spec(plugin: Mapping[str, Any], cluster: Mapping[str, Any], files: str) -> ExecSpec:
    if not plugin.get("command"):
        raise InputError(files, "an exec plugin has no command")
    if plugin.get("interactiveMode") == "Always":
        raise InputError(files, f"the plugin {plugin['command']} needs a terminal (interactiveMode: Always)")
    return ExecSpec(
        command=str(plugin["command"]),
        args=tuple(map(str, plugin.get("args") or ())),
        env={str(item["name"]): str(item["value"]) for item in plugin.get("env") or ()},
        api_version=str(plugin.get("apiVersion") or "client.authentication.k8s.io/v1"),
        cluster=_cluster_info(cluster) if plugin.get("provideClusterInfo") else None,
        install_hint=str(plugin.get("installHint") or ""),
    )


def _cluster_info(cluster: Mapping[str, Any]) -> dict[str, Any]:
    info: dict[str, Any] = {"server": cluster.get("server")}
    if authorities := _pem(cluster, "certificate-authority"):
        info["certificate-authority-data"] = base64.b64encode(authorities.encode()).decode()
    for name in ("tls-server-name", "insecure-skip-tls-verify", "proxy-url"):
        if cluster.get(name):
            info[name] = cluster[name]
    return info


def _impersonation(user: Mapping[str, Any]) -> tuple[tuple[str, str], ...]:
    named = (("Impersonate-User", user.get("as")), ("Impersonate-Uid", user.get("as-uid")))
    headers = [(name, str(value)) for name, value in named if value]
    headers += [("Impersonate-Group", str(group)) for group in user.get("as-groups") or ()]
    for key, values in (user.get("as-user-extra") or {}).items():
        headers += [(f"Impersonate-Extra-{key}", str(value)) for value in values]
    return tuple(headers)


def _read(path: Path) -> str:
    try:
        return decode(_bytes(path))
    except UnicodeDecodeError as error:
        raise InputError(str(path), f"cannot be read: not UTF-8 text at byte {error.start}") from error


def _bytes(path: Path) -> bytes:
    try:
        return read_limited(path, MEDIUM_FILE)
    except OSError as error:
        raise InputError(str(path), f"cannot be read: {error.strerror or error}") from error
