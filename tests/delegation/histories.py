"""Seeded random histories against the HTTP API: authority never widens and the actor is never lost."""

import random

from tests.delegation.harness import HEAT
from tests.delegation.static_keystone import ROLES, SERVICE_TYPES, STATIC_CLOUD, StaticKeystone, static_user
from tests.delegation.trusts import as_grant, as_trust_id, running_with_trusts

UNPRIVILEGED = set(ROLES) - {"admin"}
IMPLIES = {"admin": {"member", "reader"}, "member": {"reader"}}
STEPS = {
    "roles": 2, "ceiling": 1, "rotate": 1, "create": 3, "delete": 1, "redeem": 6, "exchange": 2, "renew": 5,
    "introspect": 3, "create_trust": 2, "log_in": 3, "delete_trust": 2,
}  # fmt: skip
"""The steps of a history, with their weights."""


def reach(claims):
    return set(SERVICE_TYPES) if isinstance(claims["aud"], str) else {value.split(":")[2] for value in claims["aud"]}


async def run_history(directory, seed):
    """Return the number of tokens that were issued."""
    rng, keystone, user = random.Random(seed), StaticKeystone(), static_user("alice")
    ceiling, grants, issued = set(), [], []

    def some(values, chance):
        return [value for value in values if rng.random() < chance]

    async def request(call, subject, allowed, audience=SERVICE_TYPES):
        scope, wanted = some(ROLES, 0.15), some(SERVICE_TYPES, 0.25)
        response = await call(subject, scope=" ".join(scope), audience=wanted)
        assert response.status in (200, 400, 403)
        if response.status == 200:
            claims = response.claims
            roles = set(claims["openstack_context"]["roles"]) - set(service.labels())
            assert set() < roles <= allowed & keystone.live & set(ceiling or UNPRIVILEGED) & set(scope or ROLES)
            assert reach(claims) <= set(audience) & set(wanted or SERVICE_TYPES)
            assert claims["act"] == {"client_id": service.client_ids["heat"], "sub_type": "spiffe", "sub": HEAT}
            assert (claims["sub"], claims["openstack_context"]["project_id"]) == (user.id, user.project_id)
            issued.append(response)
        return response

    async def log_in(grant, allowed):
        """A login with a trust ID gets the same verdict and the same roles as a redemption."""
        response, redeemed = await trusts.log_in(as_trust_id(grant)), await service.redeem(grant)
        assert (response.status, redeemed.status) in ((201, 200), (401, 400), (401, 403))
        if response.status == 201:
            token = response["token"]
            roles = {role["name"] for role in token["roles"]} - set(service.labels())
            assert set(redeemed["scope"].split()) == roles <= allowed & keystone.live & set(ceiling or UNPRIVILEGED)
            assert token["OS-DELEGATION"]["actor"]["spiffe_id"] == HEAT
            assert (token["user"]["id"], token["project"]["id"]) == (user.id, user.project_id)
        return redeemed

    def remember(grant, held):
        grants.append((grant, held.union(*(IMPLIES.get(role, ()) for role in held))))

    options = {"facts": keystone, "delegation": {"grace_period": 0}}  # so that histories have disabled grants
    async with running_with_trusts(STATIC_CLOUD, directory, "trustee", "heat", **options) as trusts:
        service = trusts.service
        for step in rng.choices(list(STEPS), weights=STEPS.values(), k=200):
            grant, allowed = rng.choice(grants[-4:] or [(None, None)])
            token = rng.choice(issued[-6:] or [None])
            if step == "roles":
                keystone.live = set(some(ROLES, 0.8))
            elif step == "ceiling":
                ceiling = some(ROLES, rng.choice((0, 0.7)))
                await service.set_policy(max_role_ids=ceiling)
            elif step == "rotate":
                assert (await service.admin("POST", "rotate-signing-key")).status == 200
            elif step == "create":
                roles = some(ROLES, 0.3)
                created = await service.create_grant(user, roles=[{"name": role} for role in roles] or None)
                if created.status == 201:
                    remember(created["service_grant"], set(roles or ROLES) & keystone.live)
            elif step == "create_trust":
                roles = set(some(ROLES, 0.5) or ["member"])
                created, capped = await trusts.create(user, *sorted(roles)), roles & set(ceiling or UNPRIVILEGED)
                assert created.status == (201 if capped and roles <= keystone.live else 403)
                if created.status == 201:
                    assert {role["name"] for role in created["trust"]["roles"]} == capped
                    remember(as_grant(created["trust"]["id"]), capped)
            elif step == "delete_trust" and grant and token:
                if (await trusts.delete(as_trust_id(grant), token=token.token)).status == 204:
                    assert token.claims["delegation_context"]["grant_id"] == grant["id"]
                    allowed.clear()
            elif step == "delete" and grant:
                await service.delete(grant, token=user.token)
                allowed.clear()
            elif step in ("redeem", "log_in") and grant:
                response = await (
                    log_in(grant, allowed) if step == "log_in" else request(service.redeem, grant, allowed)
                )
                if response.status == 403 and not allowed & keystone.live:
                    allowed.clear()  # a disabled grant never works again
            elif step == "exchange":
                await request(service.exchange, user.token, keystone.live)
            elif step == "renew" and token:
                roles = set(token["scope"].split()) if "on_behalf_of" in token.claims["amr"] else set()
                await request(service.renew, token.token, roles, reach(token.claims))
            elif step == "introspect" and token and (result := await service.introspect(token.token))["active"]:
                assert result["act"] == token.claims["act"]
                assert set(result["scope"].split()) <= set(token["scope"].split()) & keystone.live & set(
                    ceiling or UNPRIVILEGED
                )
    return len(issued)
