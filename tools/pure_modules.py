"""Check that the pure modules import nothing that does I/O, or reads the clock (`make check`).

A module is pure if it is in a base layer, or if its name says that it validates, decides, holds, renders, compares or
reports. So is every module of a system that a pure module imports, unless `MIXED` lists it.
"""

import re
import sys

import grimp

_SYSTEM = r"moorage\.(keystone|cinder|pocketid|delegation|openstack)"
_BY_NAME = re.compile(
    rf"""
    moorage\.(core|render|schema)(\..+)?
    | {_SYSTEM}(\.\w+)*\.((admission|decide|holds|render|report)(_\w+)? | \w+_comparison)
    | {_SYSTEM}\.(types | audit\.checks | backend_settings | roles | backend\.reconcile\.adoption)(\..+)?
    """,
    re.VERBOSE,
)
_IN_A_SYSTEM = re.compile(rf"{_SYSTEM}\..+")
_NEVER_PURE = re.compile(r".+\.(clients|scripts)\..+")
"""The folders that send requests, and those whose programs run in pods."""
IMPURE = re.compile(r"(asyncio|aiohttp|os|time|random|socket|moorage\.kube|moorage\.http)(\..+)?")

ALSO_PURE = (
    "moorage.keystone.login.precautions",
    "moorage.openstack.audit",
    "moorage.pocketid.oidcclient.credentials.observe",
    "moorage.pocketid.tenancy.client_conflicts",
)
"""Pure modules that only impure ones import."""
MIXED = (
    "moorage.delegation.controller.registry",
    "moorage.keystone.backend.reconcile.ldap.external.temporary_domain",
    "moorage.keystone.backend.rollout.ldap_trial",
    "moorage.keystone.project.cloud",
    "moorage.keystone.service.keys.backup",
    "moorage.openstack.identity.catalog",
    "moorage.openstack.identity.access",
    "moorage.openstack.identity.requests",
    "moorage.openstack.identity.tokens",
    "moorage.openstack.workloads.public_endpoint",
    "moorage.pocketid.instance.workload.children",
    "moorage.pocketid.lifecycle.client_factory",
    "moorage.pocketid.rest.caller",
    "moorage.pocketid.rest.listings",
    "moorage.pocketid.rest.pagination",
    "moorage.pocketid.rest.requests",
    "moorage.pocketid.settings",
)
"""Impure modules from which a pure one takes a type, a constant or a pure function."""


def pure_modules(graph: grimp.ImportGraph) -> set[str]:
    pending = [*filter(_BY_NAME.fullmatch, graph.modules), *ALSO_PURE]
    found = set()

    while pending:
        module = pending.pop()
        if module in found or module in MIXED or _NEVER_PURE.fullmatch(module):
            continue

        found.add(module)
        pending += filter(_IN_A_SYSTEM.fullmatch, graph.find_modules_directly_imported_by(module))

    return found


def violations(graph: grimp.ImportGraph) -> list[str]:
    return [
        f"{module} must be pure, but imports {imported}"
        for module in sorted(pure_modules(graph))
        for imported in sorted(filter(IMPURE.fullmatch, graph.find_modules_directly_imported_by(module)))
    ]


if __name__ == "__main__":
    found = violations(grimp.build_graph("moorage", include_external_packages=True, cache_dir=None))
    if found:
        sys.exit("\n".join([*found, "Move the I/O to `observe` or `apply`. tools/pure_modules.py has the rule."]))
