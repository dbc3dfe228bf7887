"""Mount the files for TLS to the database, and name them in its URL."""

from typing import Final
from urllib.parse import parse_qsl

from moorage.core.meta import JsonObject
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Database

STRICTNESS: Final = {"disabled": 0, "prefer": 0, "require": 1, "verify-ca": 2, "verify-full": 3}
"""Ranks the modes by what they guarantee."""


def tls_directory(instance: ServiceInstance) -> str:
    return f"/etc/{instance.profile.name}/db-tls"


def tls_files(database: Database) -> dict[str, tuple[str, str]]:
    """Return the Secret and data key of each file."""
    tls = database.active_tls
    files = {}
    if tls is not None and tls.ca_bundle_secret_ref is not None:
        files["ca.crt"] = (tls.ca_bundle_secret_ref.name, tls.ca_bundle_secret_ref.key or "ca.crt")
    if tls is not None and tls.client_cert_secret_ref is not None:
        files |= {name: (tls.client_cert_secret_ref.name, name) for name in ("tls.crt", "tls.key")}
    return files


def tls_volume_source(database: Database) -> JsonObject | None:
    """Project the files into one directory. Drivers read them for each connection, so a renewal needs no restart."""
    sources = [
        {"secret": {"name": secret, "items": [{"key": key, "path": file}]}}
        for file, (secret, key) in tls_files(database).items()
    ]
    return {"projected": {"defaultMode": 0o400, "sources": sources}} if sources else None


def tls_parameters(instance: ServiceInstance) -> dict[str, str]:
    """Return the URL's query parameters for the TLS mode."""
    tls = instance.database.active_tls
    if tls is None:
        return {}
    mode = tls.effective_mode
    paths = {name: f"{tls_directory(instance)}/{name}" for name in tls_files(instance.database)}
    if not mode.startswith("verify-"):
        paths.pop("ca.crt", None)  # both drivers verify as soon as they are given a CA
    if instance.database.engine == "PostgreSQL":
        names = {"ca.crt": "sslrootcert", "tls.crt": "sslcert", "tls.key": "sslkey"}
        parameters = {"sslmode": mode}
    else:
        # Not ssl_verify_cert: PyMySQL would then discard the files, which SQLAlchemy passes in another argument.
        names = {"ca.crt": "ssl_ca", "tls.crt": "ssl_cert", "tls.key": "ssl_key"}
        optional = mode == "prefer" and not paths
        parameters = {} if optional else {"ssl_check_hostname": str(mode == "verify-full").lower()}
    return {**parameters, **{names[file]: path for file, path in paths.items()}}


def mode_of(url: str) -> str:
    """Return the TLS mode that a connection URL asks for. This is the inverse of `tls_parameters`."""
    parameters = dict(parse_qsl(url.partition("?")[2]))
    if "sslmode" in parameters:
        return parameters["sslmode"]
    if "ssl_check_hostname" not in parameters:
        return "disabled"
    if "ssl_ca" not in parameters:
        return "require"
    return "verify-full" if parameters["ssl_check_hostname"] == "true" else "verify-ca"
