"""Read what a backend needs to know about its ExternalKeystone."""

from dataclasses import replace
from functools import partial

from moorage.core.meta import Key
from moorage.keystone.backend.clients.keystone.external import api_fault, identity_of
from moorage.keystone.backend.delivery import released_files
from moorage.keystone.backend.reconcile import metrics
from moorage.keystone.backend.reconcile.state import BackendState, KeystoneFacts
from moorage.keystone.backend.settings.render_inputs import Fault
from moorage.keystone.types.external import DOMAINS_SUFFIX, FEDERATION_SUFFIX, ExternalKeystone
from moorage.kube.resources import SECRETS
from moorage.runtime.context import ReconcileContext


def with_keystone[State: BackendState](ctx: ReconcileContext, state: State, keystone: ExternalKeystone) -> State:
    """Add the Keystone's state and its client. A terminating one still serves, because it waits for its backends."""
    identity = identity_of(ctx, keystone, partial(metrics.called, state.in_effect.key))
    why = identity.message if isinstance(identity, Fault) else api_fault(keystone)
    ours = state.name, state.in_effect.metadata.generation
    skipped = (item for item in keystone.status.skipped_backends if (item.name, item.observed_generation) == ours)
    facts = KeystoneFacts(
        name=keystone.metadata.name,
        terminating=False,
        is_command=ctx.is_command,
        deployed_by=keystone.spec.deployed_by,
        api_ready=not why,
        api_message=why,
        skip_message=next((item.message for item in skipped), ""),
    )
    return replace(
        state,
        keystone=facts,
        identity=None if isinstance(identity, Fault) else identity,
        awaits_file_release=state.terminating and _awaits_file_release(ctx, state, keystone),
    )


def _awaits_file_release(ctx: ReconcileContext, state: BackendState, keystone: ExternalKeystone) -> bool:
    if state.stores_config:
        return False
    name = keystone.metadata.name + (DOMAINS_SUFFIX if state.in_effect.spec.ldap else FEDERATION_SUFFIX)
    return bool(
        released_files.pending(ctx.cache.get(SECRETS, Key(keystone.metadata.namespace, name)), [state.in_effect])
    )
