"""The minimal baseline: a kopf operator that makes the same writes as Moorage and no unnecessary reads.

It adds kopf's finalizer (by having a deletion handler), creates the domain over HTTP, patches the status once with the
same conditions and emits one Event. It does less work than Moorage: it gets one token, checks nothing before creating
and probes no directory.

    BENCH_KEYSTONE=http://ADDRESS:5000/v3 python -m kopf run --namespace NAMESPACE bench/keystone/peer_kopf.py
"""

from typing import Any

import kopf

from bench.keystone.peer_shared import GROUP, PLURAL, VERSION, create_domain, report


@kopf.on.create(GROUP, VERSION, PLURAL)
async def create(spec: Any, meta: Any, body: Any, patch: kopf.Patch, **_: Any) -> None:
    """Create the domain and report it in the status."""
    report(meta, patch, await create_domain(spec, meta, body))
