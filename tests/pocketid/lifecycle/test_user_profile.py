"""A user's verified address, login link and locale on Pocket-ID 3."""

from pathlib import Path
from typing import Any

import pytest
from tests.fakes.pocketid import LAST_2X, LATEST

from moorage.pocketid.user.controller import CONTROLLER

from .harness import harness, ready_status, tenant_harness
from .users import KIND, NAME, create_ready, only_user

EMAIL = {"value": "ada@example.org"}


@pytest.mark.parametrize("version", [LAST_2X, LATEST])
async def test_verification_holds_only_for_the_address_that_it_was_declared_for(tmp_path: Path, version: str) -> None:
    async with harness(tmp_path, CONTROLLER, version) as env:
        user = await create_ready(env, email=EMAIL, emailVerified=True)
        assert user.settings["emailVerified"]

        await env.edit(KIND, NAME, emailVerified=None)
        await env.assert_resync_only_reads(NAME)

        await env.edit(KIND, NAME, email={"value": "other@example.org"})
        await env.settle(NAME)
        assert (user.settings["email"], user.settings["emailVerified"]) == ("other@example.org", False)


@pytest.mark.parametrize(
    ("site", "spec", "reason"), [(tenant_harness, {"email": EMAIL}, "NotPermitted"), (harness, {}, "ValueNotFound")]
)
async def test_only_a_trusted_namespaces_address_is_verified(tmp_path: Path, site: Any, spec: Any, reason: str) -> None:
    async with site(tmp_path, CONTROLLER, LATEST) as env:
        await env.create(KIND, NAME, emailVerified=True, **spec)

        await env.settle(NAME)

        assert not only_user(env).settings["emailVerified"]
        assert ready_status(await env.stored(KIND, NAME)) == f"False/{reason}"


async def test_login_code_can_be_declined(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LATEST) as env:
        await create_ready(env, loginCodeOnCreate=False)

        assert not env.fake.store.login_codes
        assert "oneTimeLoginExpiresAt" not in (await env.stored(KIND, NAME) or {})["status"]


async def test_refused_locale_does_not_delay_disabling(tmp_path: Path) -> None:
    async with harness(tmp_path, CONTROLLER, LAST_2X) as env:
        user = await create_ready(env, locale="no")
        await env.upgrade(LATEST)

        await env.edit(KIND, NAME, disabled=True)
        await env.settle(NAME)

        assert user.settings["disabled"]
        assert ready_status(await env.stored(KIND, NAME)) == "False/ReconcileError"
