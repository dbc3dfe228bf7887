"""Check heat.conf and install the wrappers when heat-engine starts.

The engine imports every lifecycle plugin before it forks its workers, and calls none of them under convergence. So the
work is done by this module's import. It does nothing unless heat.conf selects the grant backend or the wrappers.
"""

from __future__ import annotations

import logging
from importlib.metadata import version

from keystoneauth1.exceptions import OptionError
from keystoneauth1.loading import load_auth_from_conf_options

from .options import CONF, trustee
from .releases import Unsupported, check_methods, check_series

LOG = logging.getLogger(__name__)
BACKEND = "moorage_auth.heat.backend.GrantBackend"


class StartupHook:
    """A lifecycle plugin with no operations."""

    def get_ordinal(self) -> int:
        return 100


def _start() -> None:
    CONF.import_opt("keystone_backend", "heat.engine.clients.os.keystone.heat_keystoneclient")
    if CONF.keystone_backend != BACKEND:
        if CONF.service_grants.patch_engine:
            raise ValueError(f"[DEFAULT] keystone_backend: must be {BACKEND} with [service_grants] patch_engine")
        return
    if CONF.deferred_auth_method != "trusts":
        raise ValueError("[DEFAULT] deferred_auth_method: must be trusts, or Heat stores passwords instead of grants")
    try:
        trustee()
        load_auth_from_conf_options(CONF, "trustee", trust_id=None)
    except OptionError as error:
        raise ValueError(f"[trustee] {error}") from None
    for option in ("project_ids", "return_to_trusts"):
        if CONF.service_grants[option] and not trustee().password:
            raise ValueError(f"[service_grants] {option}: needs trusts; set the password options in [trustee]")
    dict(CONF.service_grants)  # oslo.config rejects a malformed value only when it is read

    if CONF.service_grants.patch_engine is None:
        _patch_engine_if_supported()
    elif CONF.service_grants.patch_engine:
        _patch_engine()


def _patch_engine_if_supported() -> None:
    try:
        _patch_engine()
    except Unsupported as error:
        LOG.warning("The engine runs unpatched, so a signal for an unusable grant gets 200 and is lost: %s", str(error))


def _patch_engine() -> None:
    check_series(version("openstack-heat"))

    from heat.engine.service import EngineService
    from heat.engine.stack import Stack

    from . import renewal, signals

    check_methods(Stack, EngineService)
    renewal.install()
    signals.install()


try:
    _start()
except Exception as error:  # noqa: BLE001  Heat would log any ordinary exception and start without this module
    raise SystemExit(f"moorage-auth: {error}") from None
