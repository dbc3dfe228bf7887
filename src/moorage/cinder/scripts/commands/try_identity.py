"""Log in and validate a token as keystonemiddleware does, with `options.json` and `password` in the working directory."""

from __future__ import annotations

import json
import os
import sys
from pathlib import Path
from typing import Any

from keystoneauth1 import exceptions, identity, session
from oslo_config import types

_LOGIN = ("auth_url", "username", "user_domain_name", "project_name", "project_domain_name")


def validate(options: dict[str, Any], password: str) -> str | None:
    auth = identity.Password(password=password, **{name: options[name] for name in _LOGIN})
    verify = False if types.Boolean()(options.get("insecure", "false")) else options.get("cafile") or True
    keystone = session.Session(auth, verify=verify, timeout=10)
    access = auth.get_access(keystone)

    # Any user may validate their own token, so only the roles show whether this one may validate those of others.
    roles = {"service", "admin", *types.List()(options.get("service_token_roles", ""))}
    if roles.isdisjoint(access.role_names or ()):
        return f'"{options["username"]}" lacks the role service on project "{options["project_name"]}"'

    endpoint = {
        "service_type": "identity",
        "interface": options["interface"],
        "region_name": options.get("region_name"),
        "version": (3, 0),
    }
    keystone.get("/auth/tokens", endpoint_filter=endpoint, headers={"X-Subject-Token": access.auth_token})
    return None


def main() -> int | str | None:
    options = json.loads(Path("options.json").read_bytes())
    keystone = f"Keystone at {options['auth_url']}"
    try:
        return validate(options, Path("password").read_text(encoding="utf-8"))
    except exceptions.Unauthorized:
        login = f'"{options["username"]}" to project "{options["project_name"]}"'
        print(f"{keystone} refuses the login of {login}", file=sys.stderr)
        return os.EX_NOPERM
    except (exceptions.ConnectionError, exceptions.DiscoveryFailure, exceptions.HttpServerError) as error:
        print(f"{keystone}, or its endpoint in the catalog, does not respond ({type(error).__name__})", file=sys.stderr)
        return os.EX_TEMPFAIL
    except exceptions.HttpError as error:
        return f"{keystone} answers with {error.http_status}"
    except exceptions.ClientException as error:
        return f"{keystone}: {' '.join(str(error).split())}"


if __name__ == "__main__":
    sys.exit(main())
