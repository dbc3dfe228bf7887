"""Rules for the session passphrase, the SAML key pair and the service provider metadata (ADR 0013).

Generated Secrets never overwrite existing ones. Invalid content affects only the backends that need it.
"""

from dataclasses import replace
from typing import Final

from moorage.core.holds import unless_forced
from moorage.core.meta import JsonObject, controller_of
from moorage.core.outcome import Waiting
from moorage.keystone.backend_settings.compare.precedence import precedence
from moorage.keystone.backend_settings.federation.sidecar import METADATA_SUFFIX, PAIR_SUFFIX, PASSPHRASE_SUFFIX
from moorage.keystone.delivery.assembly.attached import AttachedBackend
from moorage.keystone.delivery.assembly.domains import data_of
from moorage.keystone.key_pair import Pair, read_pair
from moorage.keystone.service.manifests import children
from moorage.keystone.service.plan import GeneratePair, GeneratePassphrase, Plan, SwitchPair, Warn
from moorage.keystone.service.render import Inputs
from moorage.keystone.service.state import KeystoneState
from moorage.keystone.types.backend import ROLLOVER, STAGE, SWITCH
from moorage.openstack.kinds import SECRET
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.ownership import name_conflict_advice
from moorage.runtime.pipeline import Satisfied

from .lost_keys import KEY_PAIR_LOST, lost_saml_key_pair

STAGED_SECRET: Final = "-saml-sp-next"  # noqa: S105


def generated(state: KeystoneState) -> Satisfied | Plan | Waiting:
    """Generate the passphrase and key pair on first need, so that SP metadata is available before the backend works."""
    desired = state.desired.federation
    if desired.needs_passphrase:
        return Plan(
            "FederationSecrets", (GeneratePassphrase(f"{state.name}{PASSPHRASE_SUFFIX}"), *_passphrase_lost(state))
        )
    if held := unless_forced(lost_saml_key_pair(state), state.keystone.metadata.annotations):
        return Waiting("WaitingForBackends", held.message)
    if desired.needs_pair and state.inputs.pair is None:
        return Plan("FederationSecrets", (GeneratePair(f"{state.name}{PAIR_SUFFIX}"), *_pair_lost(state)))
    return _rollover(state) or Satisfied("FederationSecretsPresent")


def _pair_lost(state: KeystoneState) -> tuple[Warn, ...]:
    """Warn when replacing a lost key pair, since the provider may have registered its certificate."""
    live = state.child(SECRET, f"{state.name}{METADATA_SUFFIX}")
    if live is None or not state.owns(live):
        return ()
    text = (
        f'Secret "{state.name}{PAIR_SUFFIX}" was missing, so a new key pair was generated:'
        " register the new SP metadata at the identity provider"
    )
    return (Warn(KEY_PAIR_LOST, text),)


def _passphrase_lost(state: KeystoneState) -> tuple[Warn, ...]:
    """Warn when replacing a lost passphrase that was in use."""
    if not any(item.projected and item.backend.spec.oidc for item in state.inputs.backends):
        return ()
    text = (
        f'Secret "{state.name}{PASSPHRASE_SUFFIX}" was missing, so a new passphrase was generated:'
        " OIDC users must sign in again"
    )
    return (Warn("OIDCPassphraseLost", text),)


def _rollover(state: KeystoneState) -> Plan | None:
    """Return the next idempotent step of the rollover that the annotation requests."""
    active = _saml(state) if state.desired.federation.needs_pair else []
    requested = {(item.backend.metadata.annotations or {}).get(ROLLOVER, "") for item in active[:1]}
    present = state.inputs.pair
    staged = state.inputs.staged
    if staged is None:
        return (
            Plan("FederationSecrets", (GeneratePair(f"{state.name}{STAGED_SECRET}"),)) if STAGE in requested else None
        )
    if not state.owns(staged) or (state.inputs.unparseable and not active):
        return None
    usable = isinstance(read_pair(data_of(staged) or {}), Pair)
    if usable and SWITCH in requested and present is not None and not state.has_other_controller(present):
        return Plan("FederationSecrets", (SwitchPair(present, staged),))
    return None if usable and STAGE in requested else Plan("FederationSecrets", (Remove(SECRET, staged),))


def exported(state: KeystoneState) -> Satisfied | Plan | Waiting:
    """Publish the SP metadata as soon as possible, and remove it with the last SAML backend."""
    name = f"{state.name}{METADATA_SUFFIX}"
    desired = state.desired.federation.sp
    live = state.child(SECRET, name)
    if live is not None and not state.owns(live):
        advice = name_conflict_advice(SECRET.kind, controller_of(live))
        why = f'Secret "{name}" exists and is not owned by this resource, and the SP metadata needs its name. {advice}'
        return Waiting("WaitingForBackends", why)
    if desired is not None:
        return Satisfied("SPMetadataExported") if "SPMetadata" in state.done else _export(state, live)
    if live is not None and not _saml(state) and not state.inputs.unparseable:
        return Plan("SPMetadata", (Remove(SECRET, live),))
    return Satisfied("SPMetadataNotRequired")


def _export(state: KeystoneState, live: JsonObject | None) -> Plan:
    desired = state.desired.federation.sp
    assert desired is not None
    ensure = Ensure(SECRET, children.sp_metadata(state.keystone, desired))
    before = ((data_of(live) or {}).get("entityID") or b"").decode(errors="replace")
    if before in ("", desired.entity_id):
        return Plan("SPMetadata", (ensure,))
    text = (
        f"the entityID of the service provider was {before} and is {desired.entity_id}:"
        " register the new SP metadata at the identity provider"
    )
    return Plan("SPMetadata", (ensure, Warn("SAMLEntityIDChanged", text)))


def _saml(state: KeystoneState) -> list[AttachedBackend]:
    """Return the SAML backends that are not terminating, in priority order."""
    found = [item for item in state.inputs.backends if item.backend.spec.saml is not None and not item.terminating]
    return sorted(found, key=lambda item: precedence(item.backend))


def refreshed_inputs(state: KeystoneState) -> Inputs:
    """Update the inputs with the live federation Secrets. Return the same object if none changed."""
    inputs = state.inputs
    live = {
        suffix: state.child(SECRET, state.name + suffix) for suffix in (PASSPHRASE_SUFFIX, PAIR_SUFFIX, STAGED_SECRET)
    }
    now = (live[PASSPHRASE_SUFFIX], live[PAIR_SUFFIX], live[STAGED_SECRET])
    if all(new is old for new, old in zip(now, (inputs.passphrase, inputs.pair, inputs.staged), strict=True)):
        return inputs
    pairs = {state.name + suffix: live[suffix] for suffix in (PAIR_SUFFIX, STAGED_SECRET)}
    backends = tuple(_with_pairs(item, pairs) for item in inputs.backends)
    return replace(inputs, passphrase=now[0], pair=now[1], staged=now[2], backends=backends)


def _with_pairs(item: AttachedBackend, pairs: dict[str, JsonObject | None]) -> AttachedBackend:
    held = {name: data_of(obj) for name, obj in pairs.items() if name in item.inputs.secrets}
    if not held:
        return item
    return replace(item, inputs=replace(item.inputs, secrets={**item.inputs.secrets, **held}))
