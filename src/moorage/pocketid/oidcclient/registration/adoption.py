"""Keep the first adoption of an existing client from weakening it by omission."""

from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.types.references import ALLOW_WEAKER

from .desired import has_ownership_marker, own_id
from .restrictions import restrictions_of


def weakened_settings(state: ClientState) -> list[str]:
    """List the fields that block adoption, each with the value that keeps the server's setting."""
    client = state.found
    # pocket-id-operator records the client ID but not the instance.
    first_adoption = state.adopted or state.client.status.instance is None
    if client is None or not first_adoption or state.annotations.get(ALLOW_WEAKER) == "true":
        return []
    if state.created or has_ownership_marker(state, client) or client.id == own_id(state):
        return []
    return [item.keeping_line for item in restrictions_of(state, client)]
