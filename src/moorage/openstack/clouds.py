"""Load credentials from clouds.yaml or the OS_* variables, as the `openstack` command does."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path

import yaml
from keystoneauth1 import exceptions
from openstack.config import OpenStackConfig, loader
from openstack.config.cloud_region import CloudRegion
from openstack.exceptions import ConfigException

from moorage.core.errors import InputError, RefusedError, TransportError


@contextmanager
def open_cloud(name: str | None, timeout: int = 60) -> Iterator[CloudRegion]:
    """Yield a cloud's settings, and translate the libraries' exceptions into ours.

    `timeout` is in seconds per request, and applies unless the cloud sets `api_timeout`.
    """
    try:
        region = _load(name, timeout)
        with region.get_session().session:
            yield region
    except (ConfigException, exceptions.AuthPluginException, exceptions.AuthorizationFailure) as error:
        raise InputError("credentials", str(error).rstrip("."), "Pass --os-cloud or set the OS_* variables") from None
    except exceptions.HTTPClientError as error:
        raise RefusedError(str(error)) from None
    except exceptions.ClientException as error:
        raise TransportError(str(error)) from None


def ca_file(region: CloudRegion) -> Path | None:
    """Return the CA file or folder that the cloud's settings name."""
    verify = region.get_requests_verify_args()[0]
    return Path(verify) if isinstance(verify, str) else None


def _load(name: str | None, timeout: int) -> CloudRegion:
    try:
        return OpenStackConfig(override_defaults={"api_timeout": timeout}).get_one(name)
    except (ConfigException, exceptions.AuthPluginException, yaml.YAMLError):
        _check_syntax()
        raise
    except TypeError as error:  # keystoneauth does not mark every setting that it needs as required
        if missing := re.search(r"missing \d+ required .*: (.+)", str(error)):
            raise InputError("credentials", f"no {missing[1]}", "Add it to clouds.yaml or the OS_* variables") from None
        raise


def _check_syntax() -> None:
    """Newer openstacksdk skips a broken file silently, and older versions quote it, which may show a password."""
    named = (os.environ.get(f"OS_CLIENT_{kind}_FILE") for kind in ("CONFIG", "SECURE"))
    for file in filter(None, (*named, *loader.CONFIG_FILES, *loader.SECURE_FILES)):
        try:
            with suppress(OSError):
                yaml.safe_load(Path(file).read_bytes())
        except yaml.YAMLError as error:
            mark = getattr(error, "problem_mark", None)
            where = f"{file}:{mark.line + 1}" if mark else file
            if "character '\\t'" in (getattr(error, "problem", None) or ""):  # other problems quote the file
                raise InputError(where, "is not valid YAML: it has a tab", "Indent with spaces") from None
            raise InputError(where, "is not valid YAML", "Correct the syntax there") from None
