"""The options in heat.conf."""

from __future__ import annotations

import dataclasses
from typing import Any

from keystoneauth1 import loading
from keystoneauth1.session import Session
from oslo_config import cfg

from moorage_auth.grants import GrantClient
from moorage_auth.plugins.credentials import Credentials

CONF = cfg.CONF
CONF.register_opts(
    [
        cfg.BoolOpt(
            "patch_engine",
            help="Wrap methods of heat-engine, so that it checks templates, reports unusable grants and moves stacks."
            " By default, only a supported Heat is patched. With true, any other refuses to start.",
        ),
        cfg.ListOpt("project_ids", default=[], help="IDs of the projects whose stacks get grants. Empty means all."),
        cfg.BoolOpt("drop_roles", default=False, help="Use a grant even if it holds fewer roles than a trust would."),
        cfg.BoolOpt(
            "return_to_trusts",
            default=False,
            help="Redeem existing grants, but create only trusts. An update replaces a stack's grant with a trust.",
        ),
        cfg.IntOpt(
            "timeout",
            default=10,
            min=1,
            help="Seconds for which a request to Heat waits for each response of the delegation service.",
        ),
    ],
    group="service_grants",
)


def trustee() -> Any:
    """The options of the plugin that Heat loads for stored credentials."""
    loading.register_auth_conf_options(CONF, "trustee")
    group = CONF.trustee.auth_section or "trustee"
    loading.register_auth_conf_options(CONF, group)
    if CONF[group].auth_type != "v4trustee":
        raise ValueError(f"[{group}] auth_type: must be v4trustee; see `moorage delegation configure heat`")
    CONF.register_opts(loading.get_auth_plugin_conf_options("v4trustee"), group=group)
    return CONF[group]


def grant_client(context: Any) -> GrantClient:
    options = trustee()
    credentials = Credentials(**{field.name: options[field.name] for field in dataclasses.fields(Credentials)})
    return GrantClient(options.delegation_url, credentials, delegation_session(context))


def delegation_session(context: Any) -> Session:
    """Create a session for the delegation service, with a timeout of its own.

    An update can wait twice for a hung service, and Heat's API waits only 60 seconds for the engine by default.
    """
    keystone = context.keystone_session
    return Session(session=keystone.session, verify=keystone.verify, timeout=CONF.service_grants.timeout)
