"""Handlers for custom scopes and claim mapping policies, which the fake stores as sent and never applies."""

from __future__ import annotations

from typing import Any

from .exchange import NO_CONTENT, Call, Response, json_response
from .listing import page
from .model import new_id
from .parsing import as_fields, get_or_404


def _table(call: Call) -> dict[str, dict[str, Any]]:
    return call.store.custom_scopes if "/custom-scopes" in call.request.path else call.store.policies


def list_all(call: Call) -> Response:
    return json_response(page(call, list(_table(call).values()), lambda row: [row["name"]], {}, dict))


def create(call: Call) -> Response:
    row = as_fields(call.json()).plain() | {"id": new_id()}
    _table(call)[row["id"]] = row
    return json_response(row, 201)


def delete(call: Call) -> Response:
    table = _table(call)
    id = get_or_404(table, call.params["id"], "Custom scope or claim mapping policy")["id"]
    del table[id]

    for client in call.store.clients.values():
        if client.settings["claimMappingPolicyId"] == id:
            client.settings["claimMappingPolicyId"] = ""
    return NO_CONTENT
