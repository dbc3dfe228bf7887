"""The interface through which OpenStackClient loads a plugin."""

from __future__ import annotations

import argparse
import os

from keystoneauth1.exceptions import CatalogException
from osc_lib.clientmanager import ClientManager
from osc_lib.exceptions import CommandError

from .client import Client

API_NAME = "delegation"
API_VERSION_OPTION = "os_delegation_api_version"
DEFAULT_API_VERSION = "4"
API_VERSIONS = {"4": "moorage_auth.osc.client.Client"}


def make_client(instance: ClientManager) -> Client:
    try:
        endpoint = instance.get_configuration().get("delegation_endpoint") or instance.get_endpoint_for_service_type(
            API_NAME, region_name=instance.region_name, interface=instance.interface
        )
    except CatalogException:
        endpoint = None
    if not endpoint:
        raise CommandError(
            "The catalog has no 'delegation' endpoint. Set --os-delegation-endpoint or OS_DELEGATION_ENDPOINT."
        )
    return Client(instance.session, endpoint)


def build_option_parser(parser: argparse.ArgumentParser) -> argparse.ArgumentParser:
    parser.add_argument(
        "--os-delegation-endpoint",
        metavar="<url>",
        default=os.environ.get("OS_DELEGATION_ENDPOINT"),
        help="URL of the delegation service, instead of the catalog's (Env: OS_DELEGATION_ENDPOINT)",
    )
    return parser
