"""The fake matches every exchange recorded from a real Pocket-ID, except for the differences in accepted.yaml."""

import fnmatch
import json
from pathlib import Path

import pytest
import yaml
from tests.pocketid.contract import facts_apis, facts_clients, facts_flows, facts_users
from tests.pocketid.contract.replay import RECORDED, replay

FILES = sorted(path.stem for path in RECORDED.glob("*.jsonl"))
ACCEPTED = yaml.safe_load((Path(__file__).parent / "accepted.yaml").read_text())
SCRIPTS = (facts_apis, facts_clients, facts_flows, facts_users)


def unexpected_and_stale(file: str, found: list[str], accepted: list[dict[str, str]]) -> tuple[list[str], list[str]]:
    """Return the differences that are not accepted, and the accepted ones that no longer occur."""
    ours = [entry["where"] for entry in accepted if entry["where"].split()[0] == file]
    stale = [where for where in ours if not fnmatch.filter(found, where)]
    return [line for line in found if not any(fnmatch.fnmatchcase(line, where) for where in ours)], stale


@pytest.mark.parametrize("file", FILES)
async def test_fake_matches_the_recording(file: str) -> None:
    try:
        found = await replay(file)
    finally:
        await facts_flows.stop_issuers()
    assert unexpected_and_stale(file, found, ACCEPTED) == ([], [])


def test_unlisted_and_stale_differences_are_reported() -> None:
    entry = {"where": "01-common 5: status*", "because": "for the test"}
    assert unexpected_and_stale("01-common", ["01-common 5: status: other"], [entry]) == ([], [])
    assert unexpected_and_stale("01-common", ["01-common 6: status: other"], [entry]) == (
        ["01-common 6: status: other"],
        [entry["where"]],
    )


def test_all_25_files_are_replayed() -> None:
    lines = sum(len((RECORDED / f"{file}.jsonl").read_text().splitlines()) for file in FILES)
    assert (len(FILES), lines) == (25, 923)


def test_every_accepted_difference_names_a_file_and_a_reason() -> None:
    for entry in ACCEPTED:
        assert entry["where"].split()[0] in FILES, json.dumps(entry)
        assert entry["because"]
