"""Both servers accept Moorage's CRDs and give the same verdicts on the whole admission corpus."""

from collections.abc import Iterator
from pathlib import Path

import pytest
from tests.conformance import verdicts
from tests.conformance.play import Target
from tests.conformance.verdicts import FOLDERS, AdmissionServer, Verdict, name_of
from tests.keystone.folders import plain

BY_NAME = [name_of(folder) for folder in FOLDERS]


def recorded_verdict(folder: Path) -> Verdict:
    """Skip a new case, because recording it compiles kube-apiserver. `make acceptance` requires every recording."""
    verdict = verdicts.recorded().get(name_of(folder))
    if verdict is None:
        pytest.skip(f"{name_of(folder)} has not been recorded; run `make record` before the release")
    return verdict


@pytest.fixture(scope="module")
def embedded_admission(ours: Target) -> Iterator[AdmissionServer]:
    with verdicts.with_admission(ours) as session:
        yield session


@pytest.fixture(scope="module")
def real_admission(real: Target) -> Iterator[AdmissionServer]:
    with verdicts.with_admission(real) as session:
        yield session


@pytest.mark.slow
@pytest.mark.parametrize("folder", FOLDERS, ids=BY_NAME)
def test_embedded_server_gives_the_recorded_verdict(folder: Path, embedded_admission: AdmissionServer) -> None:
    """The verdict, status and field paths match the real server's."""
    expected = recorded_verdict(folder)
    found = embedded_admission.submit(folder)
    assert (found.status, found.fields) == (expected.status, expected.fields), (found.message, expected.message)


@pytest.mark.parametrize("folder", FOLDERS, ids=BY_NAME)
def test_recording_matches_the_golden_verdict(folder: Path) -> None:
    """The real server's verdict matches the case's `want`, field by field."""
    expected = recorded_verdict(folder)
    want = plain(folder / "want" / "verdict.yaml")
    assert (expected.status >= 300) == bool(want["errors"]), expected.message
    paths = {error.split(": ", 1)[0] for error in want["errors"]}
    assert {field for field in expected.fields if field != "<nil>"} <= paths | {""}, expected.message


@pytest.mark.acceptance
def test_every_case_is_recorded() -> None:
    assert sorted(set(BY_NAME) - verdicts.recorded().keys()) == []


@pytest.mark.conformance
@pytest.mark.record
@pytest.mark.timeout(600)
def test_both_servers_give_the_same_verdicts(
    real_admission: AdmissionServer, embedded_admission: AdmissionServer
) -> None:
    """Also renews the recording."""
    expected = {name_of(folder): real_admission.submit(folder) for folder in FOLDERS}
    verdicts.record(expected)
    found = {name_of(folder): embedded_admission.submit(folder) for folder in FOLDERS}
    different = {
        name
        for name in expected
        if (expected[name].status, expected[name].fields) != (found[name].status, found[name].fields)
    }
    assert not different, "\n".join(
        f"{name}\n  real {expected[name]}\n  ours {found[name]}" for name in sorted(different)
    )
