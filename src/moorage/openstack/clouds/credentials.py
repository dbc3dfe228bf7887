"""Load credentials from clouds.yaml or the OS_* variables, as the `openstack` command does."""

import getpass
import logging
import os
import re
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from copy import deepcopy
from functools import cache
from pathlib import Path
from typing import Any, Final
from urllib.parse import urlsplit

from keystoneauth1 import exceptions
from keystoneauth1.loading import Opt
from keystoneauth1.session import Session
from openstack.config import OpenStackConfig
from openstack.config.cloud_region import CloudRegion
from openstack.exceptions import ConfigException

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.core.urls import is_http_url
from moorage.process.files import MEDIUM_FILE, check_size, read_failure

from . import clouds_file
from .cloud_errors import translate
from .session_tls import use_tls_policy

_GENERAL_SETTINGS: Final = (
    "auth_type",
    "cacert",
    "cert",
    "default_domain",
    "domain_id",
    "domain_name",
    "interface",
    "key",
    "region_name",
)
"""Settings with an OS_* variable that openstacksdk must see before it loads the authentication plugin."""
_OLD_NAMES: Final = {"project_id": ("tenant_id",), "project_name": ("tenant_name",)}
_USER_LOGINS: Final = ("password", "v3password", "v3totp")
_MAX_NAMES: Final = 20
_log = logging.getLogger(__name__)


@contextmanager
def open_cloud(name: str | None, timeout: int = 60) -> Iterator[CloudRegion]:
    """Yield a cloud's settings, and translate the libraries' exceptions into ours.

    `timeout` is in seconds per request, and applies unless the cloud sets `api_timeout`.
    """
    # keystoneauth logs a failed version discovery, and then raises an error with the same text.
    logging.getLogger("keystoneauth").setLevel(logging.CRITICAL)
    _show_device_prompts()

    auth_url = ""
    try:
        region = _load(name, timeout)
        auth_url = region.auth.get("auth_url") or ""
        with region.get_session().session:
            yield region
    except (ConfigException, exceptions.AuthPluginException, exceptions.AuthorizationFailure) as error:
        fix = f"Correct the entry {name} of clouds.yaml" if name else "Pass --os-cloud"
        raise InputError("credentials", str(error).rstrip("."), f"{fix} or set the OS_* variables") from None
    except exceptions.ClientException as error:
        raise translate(error, auth_url) from None


def ca_file(region: CloudRegion) -> Path | None:
    """Return the CA file or folder that the cloud's settings name."""
    verify = region.get_requests_verify_args()[0]
    return Path(verify) if isinstance(verify, str) else None


class _Config(OpenStackConfig):
    """Adds the rules of the `openstack` command to openstacksdk's loader, and checks the files that it reads."""

    def __init__(self, name: str | None, timeout: int, files: list[clouds_file.CloudsFile]) -> None:
        self._files = files
        self._needs_files = bool(name) or not _variable("auth_url")
        super().__init__(override_defaults={"api_timeout": timeout})

    def _load_yaml_json_file(self, filelist: Sequence[str]) -> Any:
        """Load the first readable file with Moorage's own parser instead of openstacksdk's.

        Newer openstacksdk skips a broken file silently, and older versions quote it, which may show a password.
        """
        for path in (path for path in filelist if os.access(path, os.R_OK)):
            try:
                self._files.append(clouds_file.read(path))
                return path, deepcopy(self._files[-1].content)  # openstacksdk adds entries of its own
            except InputError:
                if self._needs_files:
                    raise
        return None, None

    def auth_config_hook(self, config: JsonObject) -> JsonObject:
        options = self._get_auth_loader(config).get_options()
        _apply_variables(config, options)
        _add_default_domains(config)

        missing = [option for option in options if not _setting(config, option)]
        if not any(option.required and not option.prompt for option in missing):
            config["auth"] |= {option.dest: _prompt(option, config) for option in missing if option.prompt}
        return config


def _show_device_prompts() -> None:
    """Print keystoneauth's prompts for a device login on standard error.

    keystoneauth logs the link as a warning. Without the link, a command would seem to hang.
    """
    logger = logging.getLogger("keystoneauth.identity.v3.oidc")
    logger.setLevel(logging.WARNING)
    logger.handlers = [logging.StreamHandler(sys.stderr)]
    logger.propagate = False


def _load(name: str | None, timeout: int) -> CloudRegion:
    name = name or _variable("cloud") or None
    files: list[clouds_file.CloudsFile] = []
    try:
        config = _Config(name, timeout, files)
        if name and name not in config.get_cloud_names():
            raise _unknown_cloud(name, files)
        for file in files:
            file.check(name or config.default_cloud or "")

        general: JsonObject = {key: value for key in _GENERAL_SETTINGS if (value := _variable(key))}
        region = config.get_one(name, **general)
        _check_connection(region, _origin(files, name))
        remember_proxies(use_tls_policy(region.get_session()))
    except (TypeError, ValueError, LookupError, AttributeError, RecursionError) as error:
        raise _unusable(error, _origin(files, name)) from None
    return region


def _variable(setting: str) -> str:
    return os.environ.get(f"OS_{setting.upper()}", "")


def _spellings(option: Opt) -> list[str]:
    return [item.name.replace("-", "_") for item in (option, *option.deprecated)]


def _setting(config: JsonObject, option: Opt) -> Any:
    values = (place.get(key) for place in (config["auth"], config) for key in (*_spellings(option), option.dest))
    return next(filter(None, values), None)


def _apply_variables(config: JsonObject, options: Sequence[Opt]) -> None:
    """Override the entry's auth settings with OS_* variables, and warn about those that change a value.

    The warning is needed because an openrc file of another cloud may still be loaded.
    """
    overriding = []
    for option in options:
        key = next(filter(_variable, (*_spellings(option), *_OLD_NAMES.get(option.dest, ()))), None)
        if key is None or key in _GENERAL_SETTINGS:
            continue
        if _setting(config, option) not in (None, _variable(key)):
            overriding.append(f"OS_{key.upper()}")
        config["auth"][_spellings(option)[0]] = _variable(key)

    if overriding:
        _log.warning("warning: these variables override clouds.yaml: %s", ", ".join(overriding))


def _add_default_domains(config: JsonObject) -> None:
    if config["auth_type"] not in _USER_LOGINS:
        return
    given = {key for key, value in (config | config["auth"]).items() if value}
    for owner, name in (("user", "username"), ("project", "project_name")):
        domains = {f"{owner}_domain_id", f"{owner}_domain_name", "default_domain_id", "default_domain_name"}
        if name in given and not given & domains:
            config["auth"][f"{owner}_domain_id"] = config.get("default_domain") or "default"


def _prompt(option: Opt, config: JsonObject) -> str:
    if "application_credential_secret" in config | config["auth"]:
        fix = "Set auth_type in clouds.yaml, or OS_AUTH_TYPE, to v3applicationcredential"
        raise InputError("credentials", f"auth_type {config['auth_type']} cannot use an application credential", fix)

    try:
        value = getpass.getpass(option.prompt or "") if sys.stdin and sys.stdin.isatty() else ""
    except EOFError:
        value = ""
    if not value:
        fix = f"Add it to clouds.yaml, set OS_{option.dest.upper()}, or enter it on a terminal"
        raise InputError("credentials", f"no {option.dest}", fix)
    return value


def _check_connection(region: CloudRegion, origin: str) -> None:
    if (url := region.auth.get("auth_url")) and not is_http_url(url):
        fix = f"Set it in {origin}, like https://cloud.example.org/identity"
        raise InputError("auth_url", "must be an http or https URL", fix)

    if region.config["auth_type"] in _USER_LOGINS and not (region.auth.get("username") or region.auth.get("user_id")):
        raise InputError("credentials", "no username or user_id", f"Add one to {origin}")

    certificate = region.config.get("cert")
    paths = {"cacert": ca_file(region), "cert": certificate, "key": certificate and region.config.get("key")}
    for key, path in paths.items():
        if path and (fault := _file_fault(Path(path).expanduser())):
            place = f"OS_{key.upper()}" if _variable(key) else origin
            raise InputError(f"{key} {path}", fault, f"Correct it in {place}")


def _origin(files: Sequence[clouds_file.CloudsFile], name: str | None) -> str:
    places = [f"{file.path} (clouds.{name})" if name else file.path for file in files]
    return " or ".join([*places, "the OS_* variables"])


def _unknown_cloud(name: str, files: Sequence[clouds_file.CloudsFile]) -> InputError:
    named = _variable("client_config_file")
    if not files or (named and not os.access(named, os.R_OK)):
        fix = "Put clouds.yaml in ~/.config/openstack, or name it in OS_CLIENT_CONFIG_FILE"
        return InputError(named or "clouds.yaml", f"no such readable file, so cloud {name} was not found", fix)

    names = sorted({found for file in files for found in file.written.get("clouds", ())}, key=str)
    if name in names:
        return InputError(files[0].path, f"the name of clouds.{name} is not read as text", "Put it in quotes")
    listed = printable(", ".join(map(str, names[:_MAX_NAMES])))
    fix = f"Its entries are: {listed}" if names else "Indent the entry below a line `clouds:`"
    if named and names:
        fix += ". To use your other clouds, unset OS_CLIENT_CONFIG_FILE"
    return InputError(files[0].path, f"cloud {name} was not found", fix)


def _unusable(error: Exception, origin: str) -> InputError:
    """Turn a library's exception into an InputError that quotes at most the names of settings.

    The libraries do not validate settings, and their errors may quote a secret.
    """
    if missing := re.search(r"missing \d+ required .*: (.+)", str(error)):
        return InputError("credentials", f"no {missing[1]}", f"Add it to {origin}")
    if unknown := re.search(r"unexpected keyword argument '(\w+)'", str(error)):
        fix = "Check its spelling and indentation, and auth_type"
        return InputError(origin, f"auth.{unknown[1]} is not a setting of this auth_type", fix)
    return InputError(origin, "a setting has the wrong type, or a stray { or }", "Compare it with a working entry")


def _file_fault(path: Path) -> str:
    if not os.access(path, os.R_OK):
        return "no such file, or it may not be read"

    try:
        check_size(path, MEDIUM_FILE)
    except OSError as error:
        return read_failure(error)
    return "the file is empty" if path.is_file() and not path.stat().st_size else ""


def remember_proxies(session: Session) -> None:
    """Make a session reuse what the environment says about each server, which saves a third of a request's CPU time."""
    merge = session.session.merge_environment_settings

    @cache
    def of_server(origin: str, *options: Any) -> Any:
        return merge(origin, {}, *options)

    def settings(url: str, proxies: dict[str, str], *options: Any) -> Any:
        if proxies:
            return merge(url, proxies, *options)

        address = urlsplit(url)
        return of_server(f"{address.scheme}://{address.netloc}", *options)

    session.session.merge_environment_settings = settings  # type: ignore[method-assign, assignment]
