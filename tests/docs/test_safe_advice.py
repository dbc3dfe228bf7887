"""The manual and the messages give no advice that removes access, or that fails to."""

import re

import pytest
from tests.docs.commands import ROOT
from tests.keystone.clouds import open_cloud

from moorage.kube.resources import SECRETS


def test_max_role_is_advised_only_for_a_whole_ceiling():
    patterns = (
        "README.md",
        "docs/**/*.md",
        "examples/**/*.md",
        "src/**/*.py",
        "src/**/*.txt",
        "packages/*/src/**/*.py",
    )
    texts = [path.read_text() for pattern in patterns for path in ROOT.glob(pattern)]
    lines = [line for text in texts if "--max-role" in text for line in text.splitlines()]

    advice = [line for line in lines if re.search(r"[ `]--max-role", line)]
    creates_or_replaces = re.compile("client create|--service-grants|--on-behalf-of|whole")
    assert advice
    assert [line for line in advice if not creates_or_replaces.search(line)] == []


@pytest.mark.slow
async def test_deleting_a_secret_is_not_said_to_end_logins(tmp_path):
    async with open_cloud(tmp_path, is_external=False) as env:
        await env.attach("staff", "OIDC")
        await env.settle()
        served = await env.served_files()

        await env.delete("client", SECRETS)
        await env.settle()

        assert await env.served_files() == served
        assert [provider["enabled"] for provider in env.cloud.federated.providers.values()] == [True]

    page = " ".join((ROOT / "docs/reference/troubleshooting.md").read_text().split())
    assert "keeps working if its Secret is missing" in page
    assert "To end its logins, delete the backend" in page
