"""The operator reports a refused login of the administrator, and does not lock the account."""

import re
from asyncio import to_thread

import pytest
import requests
from tests.e2e import example
from tests.e2e.cloud import BACKEND, KEYSTONE, cloud, holds

from moorage.core.edits import held_change_of
from moorage.core.health import health_of
from moorage.core.meta import text_at
from moorage.core.reconcile_request import RECONCILE_AT

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]

BACKENDS = (example.BACKEND, "second")


async def reconcile_backends(api, note):
    for name in BACKENDS:
        await api.client.patch(BACKEND, api.key(name), {"metadata": {"annotations": {RECONCILE_AT: note}}})
        await api.until(BACKEND, name, lambda obj: text_at(obj, "status", "lastHandledReconcileAt") == note)


async def change_password(api, password):
    user_id = (await api.administrator()).body["user"]["id"]
    body = {"user": {"original_password": example.ADMIN_PASSWORD, "password": password}}
    assert (await to_thread(requests.post, f"{await api.url()}/users/{user_id}/password", json=body)).ok


async def set_auth(api, options):
    await api.client.patch(KEYSTONE, api.key("keystone"), {"spec": {"extraConfig": {"auth": options}}})


async def verdicts_become(api, verdict):
    for resource, name in ((KEYSTONE, "keystone"), (BACKEND, example.BACKEND)):
        await api.until(resource, name, lambda obj: health_of(obj).verdict == verdict, limit=180)


async def test_administrator_logs_in_after_restarts_and_a_new_bootstrap(moorage_up):
    documents = [*example.manifests(moorage_up.directory), example.backend(moorage_up.directory, "second")]
    options = example.QUICK["extraConfig"] | {"security_compliance": {"lockout_failure_attempts": "3"}}
    example.of_kind(documents, "Keystone")["spec"] |= example.QUICK | {"extraConfig": options}

    async with cloud(moorage_up.kubeconfig) as api:
        await api.apply(documents)
        for name in BACKENDS:
            await api.ready(name)

        await change_password(api, "forgotten")
        await reconcile_backends(api, "changed")

    for restart in ("first", "second"):
        moorage_up.kill()
        moorage_up.start()
        async with cloud(moorage_up.kubeconfig) as api:
            await reconcile_backends(api, restart)
            await api.until(KEYSTONE, "keystone", lambda obj: health_of(obj).reason == "AdminLoginRefused", limit=60)

    # No login has succeeded since the change, so Keystone still counts every failure.
    async with cloud(moorage_up.kubeconfig) as api:
        await api.set_secret("keystone-admin", password="replacement")
        await api.until(KEYSTONE, "keystone", lambda obj: health_of(obj).verdict == "Working", limit=60)
        await api.until(BACKEND, "second", holds("Ready"), limit=60)
        assert (await api.login("admin", "replacement", domain="Default")).status == 201


async def test_keystone_without_password_logins_fails_until_they_are_enabled_again(moorage_up):
    documents = example.manifests(moorage_up.directory)
    options = example.QUICK["extraConfig"] | {"security_compliance": {"lockout_failure_attempts": "3"}}
    example.of_kind(documents, "Keystone")["spec"] |= example.QUICK | {"extraConfig": options}

    async with cloud(moorage_up.kubeconfig) as api:
        await api.apply(documents)
        await api.ready(example.BACKEND)

        await set_auth(api, {"methods": "external,token"})
        await verdicts_become(api, "Failing")
        assert (await api.login("admin", example.ADMIN_PASSWORD, domain="Default")).status == 401

        await set_auth(api, None)  # an omission enables no login method
        held = held_change_of(await api.until(KEYSTONE, "keystone", held_change_of))
        assert held.fields == ("spec.extraConfig[auth][methods]",)

        await set_auth(api, {"methods": re.search(r'methods: "(.+?)"', held.message)[1]})
        await verdicts_become(api, "Working")
        assert (await api.login("admin", example.ADMIN_PASSWORD, domain="Default")).status == 201
