"""Each command ends by saying that access remains, and its advice ends that access."""

import pytest
from tests.keystone.plan import clouds
from tests.keystone.state.harness import NOBODY, directory

from moorage.apiserver.patch import merge_patch

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
REMAINS = "access remains, because"


def last_line(output):
    return output.splitlines()[-1]


async def test_filter_that_cannot_be_applied(site):
    await site.apply(directory("member"))
    excluding = f"(&{clouds.STAFF}{NOBODY})"

    outputs = [
        await site.apply(directory("member", filter=excluding), status=1),
        await site.change("plan", status=1),
        await site.change("apply", "--dry-run", status=1),
        await site.run("force-rollout", "KeystoneIdentityBackend/corp", "-n", "openstack", "--dry-run"),
    ]
    for output in outputs:
        assert f"{REMAINS} the removal in spec.ldap.users.filter" in last_line(output)
    assert site.roles == {"member"}

    await site.apply(directory(filter=excluding), status=1)
    assert site.roles == set()


async def test_role_that_a_typo_keeps(site):
    await site.apply(directory("member", "reader"))

    output = await site.apply(directory("membr", "reader"), status=1)
    assert f"{REMAINS} the removal in spec.groups" in last_line(output)

    assert REMAINS not in await site.apply(directory("reader"))
    assert site.roles == {"reader"}


async def test_revoked_role_beside_a_wrong_password_is_not_reported(site):
    await site.apply(directory("member", "reader"))

    assert REMAINS not in await site.apply(directory("reader"), password="typo", status=1)
    assert site.roles == {"reader"}


async def test_mistyped_address_is_no_removal(site):
    await site.apply(clouds.oidc(), status=None)

    mistyped = merge_patch(clouds.oidc(issuer=f"{clouds.PROVIDER}/acm"), {"spec": {"oidc": {"endpoints": None}}})
    output = await site.apply(mistyped, status=1)
    assert "ChangeHeldBack" in output
    assert REMAINS not in output
