"""The minimal baseline: a kopf operator that makes the same calls as Moorage and no unnecessary reads.

It adds kopf's finalizer (by having a deletion handler), creates the client and its secret over HTTP, reads the client
back, writes the credentials Secret, patches the status once with the same fields and emits two Events. It does less
work than Moorage: it assumes that the name is free and lists nothing. After an edit, it updates the client, the Secret
and the status, and emits one Event.

    BENCH_POCKETID=http://... BENCH_API_KEY=... python -m kopf run --namespace NAMESPACE bench/pocketid/peer_kopf.py
"""

from typing import Any

import kopf

from bench.pocketid.peer_shared import GROUP, PLURAL, VERSION, create_client, issue_secret


@kopf.on.create(GROUP, VERSION, PLURAL)
async def create(spec: Any, meta: Any, body: Any, patch: kopf.Patch, **_: Any) -> None:
    """Create the client and its secret, store them in a Secret and update the status."""
    client = await create_client(spec, meta, body)
    await issue_secret(spec, meta, body, patch, client["id"])
