"""The next step and the status of a backend in each state."""

from dataclasses import asdict
from pathlib import Path
from typing import get_args

import pytest
from tests.keystone.backend import folders
from tests.keystone.backend.snapshots import OWNED_DOMAIN, UID, backend_of, serialized, snapshot

from moorage.core.outcome import Done, Failed, Outcome, Waiting
from moorage.keystone.backend.clients.ldap.result import SETTINGS_FAULTS
from moorage.keystone.backend.decide import decide
from moorage.keystone.backend.reconcile.state import BackendState, domain_id_of, own_ids
from moorage.keystone.backend.report import EVENTS, REASONS, report
from moorage.keystone.types.backend import KIND

CASES = folders.cases("decide")
ADOPTION_ONLY = {
    (type_, reason)
    for reason, types in {
        "Adopting": ("ConfigProjected", "FederationObjectsReady", "MappingsReady", "Ready"),
        "ChangeHeldBack": ("DomainReady", "FederationObjectsReady", "MappingsReady"),
        "OwnedByAnotherBackend": ("ConfigProjected", "FederationObjectsReady", "Ready"),
        "IdentityProviderNotFound": ("FederationObjectsReady", "MappingsReady"),
        "AdoptedProviderDisabled": ("FederationObjectsReady",),
        "DomainRenamed": ("Ready",),
        "ReleaseFailed": ("Ready",),
        "RestoreRefused": ("Ready",),
    }.items()
    for type_ in types
}
"""Covered in tests/keystone/external, because they need several reconciles."""
EXTERNAL_ONLY = {
    ("DomainReady", "DomainHasUsers"),
    ("DomainReady", "WaitingForDirectory"),
    *(
        ("ConfigProjected", reason)
        for reason in (
            "ConfigurationIgnored", "KeystoneCannotUseDirectory", "ForeignConfiguration", "WaitingForWebServer",
            "WaitingForKeystoneAPI", "IdentityAPIError", "RefusedByKeystone",
        )
    ),
}  # fmt: skip
"""Reasons that only backends of an ExternalKeystone have. tests/keystone/external asserts each of them."""
SCHEMA_SWITCH = {("MappingsReady", "MappingSchemaUnsupported")}
"""Covered in tests/keystone/external/test_schema_switch.py."""
DEPLOYED = {(type_, "WaitingForDeployment") for type_ in ("FederationObjectsReady", "MappingsReady", "ConfigProjected")}
"""Covered in tests/keystone/state/test_deployed.py."""
OWNERSHIP = {("MappingsReady", reason) for reason in ("RoleProtected", "RoleRetained", "RolesNotCompared")}
"""Covered by tests/keystone/backend/reconcile/test_role_ownership.py."""
DIRECTORY_ROLES = {("RolesReady", reason) for reason in REASONS["RolesReady"]}
"""Covered in tests/keystone/backend/reconcile/test_directory_roles.py."""
EXPIRY = {("Ready", "RoleOverdue")}
"""Covered in tests/keystone/project/test_expiry.py."""


@pytest.mark.parametrize("folder", CASES)
def test_state_gives_the_expected_decision_and_status(folder: Path, update_cases: bool) -> None:
    state = snapshot(folders.given(folder))
    decision = decide(state)
    files = {"decision.yaml": folders.text(serialized(decision))}
    if isinstance(decision, get_args(Outcome)):
        files["report.yaml"] = folders.text(_report(state, decision))
    folders.compare(folder, files, update=update_cases)


def _report(state: BackendState, outcome: Outcome) -> dict[str, object]:
    reported = report(state, outcome)
    return {
        "conditions": [{k: v for k, v in asdict(item).items() if v} for item in reported.conditions],
        "status": reported.status,
        "events": [f"{event.type} {event.reason}: {event.message}" for event in reported.events],
    }


def _reports() -> list[tuple[str, dict[str, object]]]:
    found = []
    for param in CASES:
        state = snapshot(folders.given(param.values[0]))
        decision = decide(state)
        if isinstance(decision, get_args(Outcome)):
            found.append((param.id, report(state, decision)))
    return found  # type: ignore[return-value]


def test_every_reason_is_declared_and_covered_by_a_case() -> None:
    """The reference documentation is generated from REASONS and EVENTS."""
    reported = {(c.type, c.reason) for _, item in _reports() for c in item.conditions}  # type: ignore[attr-defined]
    declared = {(type_, reason) for type_, reasons in REASONS.items() for reason in reasons}
    assert reported <= declared
    probe_only = {"AddressUnreachable", "TLSFailed", "BaseDNNotFound", "SearchFailed", *SETTINGS_FAULTS}
    probe_only |= {"ListTruncated", "PageSizeRefused"}
    runtime_only = {"TargetClusterUnavailable"}  # set before decide runs; see tests/keystone/test_target_cluster.py
    unshown = {pair for pair in declared - reported if pair[1] not in probe_only | runtime_only}
    assert unshown == EXTERNAL_ONLY | ADOPTION_ONLY | SCHEMA_SWITCH | DIRECTORY_ROLES | OWNERSHIP | DEPLOYED | EXPIRY
    events = {event.reason for _, item in _reports() for event in item.events}  # type: ignore[attr-defined]
    assert events <= set(EVENTS)


@pytest.mark.case("P3")
@pytest.mark.parametrize(
    "hidden",
    [
        {"keystone": {"api_ready": False}},
        {"adminFault": "admin Secret keystone-admin does not exist"},
        {"lookup": {"unknown": "Keystone did not answer in time"}},
        {"failure": "Keystone answered 500"},
        {"keystone": {"terminating": True}},
    ],
)
@pytest.mark.parametrize(("generation", "ready"), [(1, "True"), (2, "False")])
def test_failed_lookup_warns_and_keeps_ready_until_an_edit(
    hidden: dict[str, object], generation: int, ready: str
) -> None:
    state = snapshot(hidden | {"metadata": {"generation": generation}})
    decision = decide(state)
    assert isinstance(decision, Waiting | Failed)
    reported = report(state, decision)
    kept = next(item for item in reported.conditions if item.type == "DomainReady")
    assert (kept.status, kept.observed_generation) == ("True", 1)
    assert next(item for item in reported.conditions if item.type == "Ready").status == ready
    assert [event.type for event in reported.events] == ["Warning"]


@pytest.mark.case("K5", "C3")
def test_domain_ownership_is_derived_from_the_uid() -> None:
    restored = KIND.parse({**_stored(), "status": {}})
    assert own_ids(restored) == (domain_id_of(UID),)
    assert isinstance(decide(snapshot({"domainID": ""})), Done)


def test_recorded_domain_id_also_proves_ownership() -> None:
    """Domains of an older installation keep their id."""
    recorded = KIND.parse({**_stored(), "status": {"domainID": "f" * 32}})
    assert own_ids(recorded) == ("f" * 32, domain_id_of(UID))


def _stored() -> dict[str, object]:

    return backend_of({})


@pytest.mark.case("B11")
def test_deletion_never_enables_a_domain() -> None:
    for own in (
        {"enabled": False},
        {"enabled": True},
        {"enabled": False, "description": "drifted"},
        {"name": "renamed"},
    ):
        case = {"domain": {"deletionPolicy": "Delete", "description": "x"}, "lookup": {"own": own}}
        gone = {"carries": False, "current": False}
        state = snapshot({**case, "metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"}, "mount": gone})
        assert type(decide(state)).__name__ == (
            "DeleteDomain" if own.get("enabled", True) is False else "DisableDomain"
        )


def test_a_foreign_domain_is_never_deleted() -> None:
    case = {
        "domain": {"deletionPolicy": "Delete"},
        "lookup": {"own": None, "named": {"id": "foreign"}},
        "metadata": {"deletionTimestamp": "2026-01-01T00:00:00Z"},
        "mount": {"carries": False, "current": False},
    }
    assert type(decide(snapshot(case))).__name__ == "Finalized"


def test_taken_domain_name_suggests_adopt_and_is_retried() -> None:
    decision = decide(snapshot({"lookup": {"own": None, "named": {"id": "foreign"}}}))
    assert isinstance(decision, Waiting)
    assert (decision.after, decision.keep) == (30.0, False)
    assert "mode Adopt" in decision.message


def test_domain_id_is_32_hex_digits() -> None:
    """Keystone requires this of explicit_domain_id."""
    assert len(OWNED_DOMAIN["id"]) == 32
    assert int(OWNED_DOMAIN["id"], 16)
