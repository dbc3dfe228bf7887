"""Removing the sidecar image disables a provider until it is restored. Also covers a rejected operator login."""

from __future__ import annotations

from collections.abc import AsyncIterator
from pathlib import Path

import pytest

from moorage.core.meta import JsonObject
from moorage.keystone.backend import CONTROLLER
from moorage.keystone.types.service import KIND as KEYSTONE
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Event

from .scene import BACKENDS, KEY, KEYSTONE_KEY, PROXY, Scene, conditions, scene
from .test_federated_reconcile import attached, message, rolled
from .waiting import fresh, settle


@pytest.fixture
async def here(tmp_path: Path) -> AsyncIterator[Scene]:
    async with scene(tmp_path) as made:
        yield made


async def declare(here: Scene, federation: JsonObject | None) -> None:
    await here.client.patch(KEYSTONE.resource, KEYSTONE_KEY, {"spec": {"federation": federation}})


async def one_pass(here: Scene) -> list[Event]:
    """Reconcile once in a fresh process, tolerating failure."""
    told: list[Event] = []
    async with here.world() as world:
        await fresh(here, world)
        await Reconciler(CONTROLLER, world, lambda _ref, event: told.append(event))(KEY)
    return told


@pytest.mark.case("S1")
async def test_without_the_image_the_provider_is_closed_and_the_status_says_what_to_set(here: Scene) -> None:
    """One PATCH; protocol, mapping and users stay; with the image again people log in as before."""
    await attached(here)
    await declare(here, None)
    await here.project()
    await settle(here)
    assert [body for _, _, body in here.stub.writes()] == [{"identity_provider": {"enabled": False}}]
    stored = await here.stored()
    assert conditions(stored)["FederationObjectsReady"] == "False/WaitingForConfigProjection"
    wanted = "spec.federation.proxyImage of Keystone keystone is not set, and there is no sidecar without it"
    assert message(stored, "ConfigProjected") == wanted
    assert message(stored, "Ready") == f"ConfigProjected: WaitingForProjection: {wanted}"
    await declare(here, PROXY)
    await rolled(here)
    assert here.stub.federated.providers["acme"]["enabled"] is True
    assert conditions(await here.stored())["Ready"] == "True/AllReady"


@pytest.mark.case("S1", "P3")
async def test_a_refused_login_of_the_operator_is_named_where_it_keeps_a_provider_open(here: Scene) -> None:
    """The identity provider should be closed and cannot be: status and event say why; with the right password it is closed at once."""
    await attached(here)
    await here.secret("keystone-admin", password="not-the-right-one")
    await declare(here, None)
    await here.project()
    told = await one_pass(here)
    stored = await here.stored()
    assert here.stub.federated.providers["acme"]["enabled"] is True
    assert (
        "the identity provider is still enabled, because Keystone cannot be queried: login at Keystone: Keystone answered 401"
        in message(stored, "ConfigProjected")
    )
    assert conditions(stored)["Ready"] == "False/NotAllReady"
    assert "login at Keystone: Keystone answered 401" in message(stored, "Ready")
    assert any(event.reason == "IdentityAPIError" and "login at Keystone" in event.message for event in told)
    await here.secret("keystone-admin", password="admin-password")
    await settle(here)
    assert here.stub.federated.providers["acme"]["enabled"] is False


@pytest.mark.case("P3")
async def test_a_refused_login_is_named_by_a_new_backend_and_by_one_on_its_way_out(here: Scene) -> None:
    """DomainReady of the first, Ready of the second; neither holds the password."""
    await here.secret("keystone-admin", password="not-the-right-one")
    await here.oidc()
    await one_pass(here)
    stored = await here.stored()
    assert conditions(stored)["DomainReady"] == "False/IdentityAPIError"
    assert message(stored, "DomainReady").startswith("login at Keystone: Keystone answered 401")
    await here.secret("keystone-admin", password="admin-password")
    await settle(here)
    await rolled(here)
    await here.secret("keystone-admin", password="not-the-right-one")
    await here.client.delete(BACKENDS, KEY)
    await one_pass(here)
    stored = await here.stored()
    assert conditions(stored)["Ready"] == "False/FederationTeardownFailed"
    assert message(stored, "Ready").startswith("login at Keystone: Keystone answered 401")
    assert "not-the-right-one" not in str(stored)


async def test_a_password_that_was_refused_before_its_bootstrap_is_tried_right_after_it(here: Scene) -> None:
    await here.secret("keystone-admin", password="the-next-one")
    await here.oidc()
    async with here.world() as world:
        await Reconciler(CONTROLLER, world)(KEY)
        assert conditions(await here.stored())["DomainReady"] == "False/IdentityAPIError"
        here.stub.password = "the-next-one"
        said = (await here.client.get(KEYSTONE.resource, KEYSTONE_KEY))["status"]["conditions"]
        ended = {"status": {"conditions": [*said, said[0] | {"type": "BootstrapReady"}]}}
        await world.patch(KEYSTONE.resource, KEYSTONE_KEY, ended, subresource="status")
        await Reconciler(CONTROLLER, world)(KEY)
    assert conditions(await here.stored())["DomainReady"].startswith("True/")
