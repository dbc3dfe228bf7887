"""Hold back the replacement of lost keys on which stored data or an identity provider depends.

A Secret that was pruned by mistake can be restored, but not once new keys are in use. The running pods keep the lost
keys meanwhile. Forcing the hold is the request for new ones.
"""

from typing import Final

from moorage.core.digest import json_digest
from moorage.core.edits import HeldChange
from moorage.keystone.backend_settings.federation.sidecar import PAIR_SUFFIX
from moorage.keystone.service.state import KeystoneState
from moorage.openstack.kinds import SECRET

CREDENTIAL_KEYS_LOST: Final = "CredentialKeysLost"
KEY_PAIR_LOST: Final = "SAMLKeyPairLost"


def lost_credential_keys(state: KeystoneState) -> HeldChange | None:
    secret = f"{state.name}-credential-keys"
    if state.child(SECRET, secret) is not None or not state.was_deployed:
        return None

    harm = (
        "they cannot read stored credentials, such as EC2 and TOTP secrets, which you would then have to delete from"
        " the database. Until the Secret exists, no new pod can start, so do not restart Keystone"
    )
    return _objection(state, CREDENTIAL_KEYS_LOST, secret, harm)


def lost_saml_key_pair(state: KeystoneState) -> HeldChange | None:
    is_missing = state.desired.federation.needs_pair and state.inputs.pair is None
    is_in_use = any(item.kept and item.backend.spec.saml for item in state.inputs.backends)
    if not (is_missing and is_in_use):
        return None

    harm = "SAML logins can fail until you register the new SP metadata at the identity provider"
    return _objection(state, KEY_PAIR_LOST, state.name + PAIR_SUFFIX, harm)


def _objection(state: KeystoneState, cause: str, secret: str, harm: str) -> HeldChange:
    restore = f"moorage secret create {secret} -n {state.key.namespace} --from-file FOLDER"
    message = (
        f'Secret "{secret}" is missing. Restore it from a backup with `{restore}`. The change to new keys is held back,'
        f" because {harm}"
    )
    return HeldChange(cause, _revision(state, cause), message)


def _revision(state: KeystoneState, cause: str) -> str:
    """Identify this loss, so that an annotation that is left from an earlier one forces nothing."""
    held = state.keystone.status.held_change
    for objection in held.each if held else ():
        if objection.cause == cause and objection.revision:
            return objection.revision

    first_seen = [cause, state.uid, state.keystone.metadata.resource_version]
    return f"keys-{json_digest(first_seen)[:8]}"
