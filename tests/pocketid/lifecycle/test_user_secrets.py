"""A user's profile cannot carry an instance's Secret to another server."""

import pytest

from moorage.core.meta import Key
from moorage.pocketid.types.instance import KIND as INSTANCE
from moorage.pocketid.user.controller import CONTROLLER

from .harness import NAMESPACE, harness, ready_status

SOURCE = {"valueFrom": {"secretKeyRef": {"name": "named", "key": "token"}}}


@pytest.mark.parametrize(
    ("secret", "spec"),
    [
        ("deployed-held-encryption-key", {}),
        ("named", {"encryptionKey": SOURCE}),
        ("named", {"databaseUrl": SOURCE}),
        ("named", {"env": [{"name": "EXTRA", **SOURCE}]}),
        ("named", {"tls": {"secretRef": {"name": "named"}}}),
        ("named", {"podTemplate": {"spec": {"volumes": [{"name": "extra", "secret": {"secretName": "named"}}]}}}),
    ],
)
async def test_a_secret_that_an_instance_holds_or_names_is_refused(tmp_path, secret, spec):
    async with harness(tmp_path, CONTROLLER) as env:
        labels = {"server": "other"}
        await env.client.patch(INSTANCE.resource, Key(NAMESPACE, "main"), {"metadata": {"labels": labels}})
        await env.create("Instance", "deployed", **{"encryptionKey": {"generate": True}, **spec})
        await env.set_secret(secret, token="confidential")

        source = {"valueFrom": {"name": secret, "key": "token"}}
        await env.create("User", "reader", instanceSelector={"matchLabels": labels}, displayName=source)
        await env.settle("reader")

        assert ready_status(await env.stored("User", "reader")) == "False/ValueNotFound"
        assert env.fake.journal.writes() == []
