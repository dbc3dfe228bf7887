"""Another namespace uses an instance or an API only if that lists it, or if it did so before the list was required."""

import pytest

from moorage.core.meta import Key
from moorage.pocketid.types.api import KIND as API
from moorage.pocketid.types.instance import KIND as INSTANCE

from .instance.harness import NAME, SPEC
from .site import Site

AUDIENCE = "https://orders.example.org"
ORDERS = {"resource": AUDIENCE, "permissions": [{"key": "write", "name": "Write"}]}
CLIENT = {"apiAccess": [{"apiRef": {"namespace": "shop", "name": "orders"}, "clientPermissions": ["write"]}]}
EVERYONE = {"allowedNamespaces": ["*"]}
TARGETS = {"Instance": (NAME, SPEC), "API": ("shop/orders", ORDERS)}
each_kind = pytest.mark.parametrize("kind", TARGETS)


@pytest.fixture
async def site(tmp_path):
    async with Site.open(tmp_path) as opened:
        yield opened


async def declare(site, kind, **lines):
    """Apply `kind` with these lines, and the other kind with all namespaces allowed."""
    for other, (name, spec) in TARGETS.items():
        await site.apply(other, name, spec | (lines if other == kind else EVERYONE))


async def works(site, namespace):
    await site.apply("OIDCClient", f"{namespace}/{namespace}", CLIENT)
    await site.settle()
    return await site.gets_token(f"{namespace}/{namespace}", resource=AUDIENCE)


@each_kind
async def test_other_namespace_is_refused_until_it_is_listed(site, kind):
    await declare(site, kind)
    assert not await works(site, "blog")

    reason, message = await site.ready("OIDCClient", "blog/blog")
    assert reason == "NotPermitted"
    assert "spec.allowedNamespaces: [blog]" in message

    await declare(site, kind, allowedNamespaces=["blog", "shop"])
    assert await works(site, "blog")
    assert not await works(site, "forum")


async def test_admin_namespaces_need_no_second_list(site):
    await declare(site, "Instance", adminNamespaces=["blog", "shop"])

    assert await works(site, "blog")
    assert not await works(site, "forum")


@each_kind
async def test_namespace_in_use_is_recorded_and_reported_until_it_is_listed(site, kind):
    await declare(site, kind, **EVERYONE)
    assert await works(site, "blog")

    await declare(site, kind)
    resource, key = (INSTANCE.resource, site.key) if kind == "Instance" else (API.resource, Key("shop", "orders"))
    await site.client.patch(resource, key, {"status": {"inheritedNamespaces": None}}, subresource="status")
    await site.reconcile("OIDCClient", "blog/blog")  # before the record is written
    assert (await site.ready("OIDCClient", "blog/blog"))[0] == "Reconciled"

    assert not await works(site, "forum")
    assert await works(site, "blog")
    assert "spec.allowedNamespaces: [blog" in (await site.ready(kind, TARGETS[kind][0]))[1]

    await declare(site, kind, allowedNamespaces=["shop"])
    await site.settle()
    assert "allowedNamespaces" not in (await site.ready(kind, TARGETS[kind][0]))[1]

    await declare(site, kind)
    await site.settle()
    assert (await site.ready("OIDCClient", "blog/blog"))[0] == "NotPermitted"


async def test_new_instance_does_not_inherit_the_resources_of_a_deleted_one(site):
    await declare(site, "Instance", **EVERYONE)
    assert await works(site, "blog")
    await site.annotate(leave_objects="true")
    await site.delete()

    await declare(site, "Instance")
    await site.reconcile("OIDCClient", "blog/blog")
    assert (await site.ready("OIDCClient", "blog/blog"))[0] == "NotPermitted"

    await site.settle()
    assert (await site.ready("OIDCClient", "blog/blog"))[0] == "NotPermitted"
