"""Which tokens log a workload in, and what a refusal reveals."""

import hashlib
import hmac
import json
import time
from unittest.mock import AsyncMock, Mock

import pytest
from joserfc.util import urlsafe_b64encode
from structlog.testing import capture_logs
from tests.delegation.harness import spiffe_id
from tests.delegation.workloads.harness import (
    ACCOUNT,
    CEILING,
    CLUSTER,
    Issuer,
    audience,
    grant,
    grant_id,
    log_in,
    login_body,
    present,
    serving_keys,
    validate,
)
from tests.delegation.workloads.members import member

from moorage.delegation import metrics
from moorage.delegation.api import facade
from moorage.delegation.audit.reader import details
from moorage.delegation.errors import ApiError, StoreRolledBack, Unavailable, WrongClock
from moorage.delegation.workloads import keys

REFUSED = (401, "unauthorized")
UNAVAILABLE = (503, "temporarily_unavailable")
BUILDER = {"name": "csi", "issuer": "spiffe", "subject": spiffe_id("builder")}


@pytest.fixture
async def granted(node, ada, cluster):
    return await grant(node, ada, cluster.grantee())


def with_header(token, header, sign):
    signed = b".".join([urlsafe_b64encode(json.dumps(header).encode()), token.split(".")[1].encode()])
    return b".".join([signed, urlsafe_b64encode(sign(signed))]).decode()


def bad_tokens(cluster, url):
    now = int(time.time())
    good = cluster.token(url)
    public_key = cluster.key.as_pem(private=False)
    return {
        "issuer": cluster.token(url, iss=f"{CLUSTER}/"),
        "no issuer": cluster.token(url, iss=None),
        "subject": cluster.token(url, sub=ACCOUNT.upper()),
        "longer subject": cluster.token(url, sub=f"{ACCOUNT}-other"),
        "another cluster's key": Issuer(kid=cluster.kid).token(url),
        "unknown key": Issuer().token(url),
        "the key under another ID": cluster.token(url, header={"kid": "other"}),
        "key in the header": (forger := Issuer(kid=cluster.kid)).token(url, header={"jwk": forger.jwk}),
        "RS256 for an EC key": Issuer(kid=cluster.kid, algorithm="RS256").token(url),
        "none": with_header(good, {"alg": "none", "kid": cluster.kid}, lambda _: b"x"),
        "HS256": with_header(
            good, {"alg": "HS256", "kid": cluster.kid}, lambda data: hmac.digest(public_key, data, hashlib.sha256)
        ),
        "critical extension": with_header(good, {"alg": "ES256", "kid": cluster.kid, "crit": ["b64"]}, lambda _: b"x"),
        "default audience": cluster.token(CLUSTER),
        "another workload": cluster.token(f"{url}-other"),
        "another project": cluster.token(url.replace("/ada/", "/bob/")),
        "two audiences": cluster.token(url, aud=[url, CLUSTER]),
        "no audience": cluster.token(url, aud=None),
        "expired": cluster.token(url, iat=now - 700, exp=now - 61),
        "issued later": cluster.token(url, iat=now + 300),
        "valid later": cluster.token(url, nbf=now + 300),
        "lives too long": cluster.token(url, lifetime=3601),
        "no iat": cluster.token(url, iat=None),
        "no exp": cluster.token(url, exp=None),
        "exp as text": cluster.token(url, exp=str(now + 60)),
        "pull_request_target": cluster.token(url, event_name="pull_request_target"),
        "truncated": good[:-4],
        "empty": "",
        "not a JWT": "hunter2",
    }


@pytest.mark.parametrize("algorithm", ["ES256", "RS256"])
async def test_workload_acts_for_its_grantor(node, ada, algorithm):
    cluster = Issuer(algorithm=algorithm)
    created = await grant(node, ada, cluster.grantee())

    login = await log_in(node, "ada", cluster)

    assert created["links"]["workload"] == audience(node, "ada")
    assert (login.status, grant_id(login)) == (201, created["id"])
    token = (await validate(node, login))["token"]
    assert (token["user"]["id"], token["project"]["id"]) == ("ada", "ada")
    assert [role["name"] for role in token["roles"]] == ["member", "reader", "actor:workload"]
    assert token["OS-DELEGATION"]["actor"]["workload"] == "ada/csi"


async def test_token_can_be_reused_and_spelled_in_several_ways(node, granted, cluster):
    url = audience(node, "ada")
    token = cluster.token(url)
    variants = [token, token, f"{token}\n", cluster.token(url, aud=url, lifetime=3600, jti=None, header={"x5t": "a"})]

    assert [(await present(node, "ada", secret)).status for secret in variants] == [201] * 4


async def test_access_token_outlives_the_workloads_token(node, granted, cluster, advance):
    login = await log_in(node, "ada", cluster, lifetime=1)
    advance(600)

    assert (await validate(node, login)).status == 200


REASONS = {
    "aud: ": ("default audience", "another workload", "another project", "two audiences", "no audience"),
    "exp: ": ("expired", "no exp", "exp as text"),
    "exp: must be within 3600 seconds after iat, not 3601": ("lives too long",),
    "iat": ("issued later", "valid later", "no iat"),
    "event_name: ": ("pull_request_target",),
}


async def test_refusal_has_a_reason_only_if_key_subject_and_claims_match(node, granted, cluster):
    unknown = await log_in(node, "ada", cluster, "unknown")
    assert unknown.error == REFUSED
    reasons = {name: reason for reason, names in REASONS.items() for name in names}

    for name, secret in bad_tokens(cluster, audience(node, "ada")).items():
        response = await present(node, "ada", secret)
        if name in reasons:
            assert response.error == REFUSED
            assert response.message.startswith(f"the workload's token was refused. {reasons[name]}"), name
        else:
            assert response.body == unknown.body, name

    assert (await log_in(node, "ada", cluster, sub="other", lifetime=7200)).body == unknown.body
    assert (await log_in(node, "ada", Issuer(kid=cluster.kid), lifetime=7200)).body == unknown.body


async def test_log_names_the_differing_field_and_the_request(node, granted, cluster):
    with capture_logs() as logs:
        response = await log_in(node, "ada", cluster, sub="other")

    [entry] = [entry for entry in logs if entry["event"] == "workload_refused"]
    assert entry["reason"].endswith(f"{granted['id']} differs in sub")
    assert entry["request_id"] == response.headers["X-OpenStack-Request-ID"]


async def test_boolean_claim_and_long_header_are_accepted(node, ada, cluster):
    await grant(node, ada, cluster.grantee(claims={"protected": "true"}))

    assert (await log_in(node, "ada", cluster, protected=True)).status == 201
    assert (await log_in(node, "ada", cluster, protected="true", header={"x5c": ["A" * 4000]})).status == 201
    for value in (False, 1, "True", [True]):
        assert (await log_in(node, "ada", cluster, protected=value)).error == REFUSED


async def test_claims_match_exactly(node, ada):
    runner = Issuer(project_id="5", ref="main")
    await grant(node, ada, runner.grantee(claims={"project_id": "5", "ref": "main"}))

    assert (await log_in(node, "ada", runner, project_id=5)).status == 201
    for claims in ({"project_id": "50"}, {"project_id": ["5"]}, {"project_id": 5.0}, {"ref": None}, {"ref": "Main"}):
        assert (await log_in(node, "ada", runner, **claims)).error == REFUSED, claims


async def test_clusters_with_one_issuer_and_subject_stay_apart(node, granted, cluster):
    other = Issuer(kid=cluster.kid)
    await grant(node, member("bob", "bob"), other.grantee())

    assert (await log_in(node, "bob", other)).status == 201
    assert (await log_in(node, "ada", other)).error == REFUSED
    assert (await log_in(node, "bob", cluster)).error == REFUSED


async def test_oversized_token_is_refused_before_any_cryptography(node, granted, cluster, monkeypatch):
    oversized = cluster.token(audience(node, "ada"), padding="x" * 13_000)
    monkeypatch.setattr(keys, "load_key", pytest.fail)

    assert (await present(node, "ada", oversized)).error == REFUSED


async def test_no_url_from_a_tenant_or_a_token_is_fetched(node, ada, cluster, tmp_path):
    async with serving_keys(cluster, tmp_path) as server:
        await grant(node, ada, cluster.grantee())
        header = {"jku": cluster.url, "x5u": cluster.url}
        assert (await log_in(node, "ada", cluster, header=header)).status == 201

        cluster.rotate()
        assert (await log_in(node, "ada", cluster, header=header)).error == REFUSED

    assert server.paths == []


def mistyped_logins(secret):
    def changed(change):
        body = login_body("ada", secret)
        change(body["auth"], body["auth"]["identity"], body["auth"]["identity"]["application_credential"])
        return json.dumps(body)

    return [
        *(
            changed(lambda _auth, _identity, credential, id=id: credential.update(id=id))
            for id in ("workload.ada", "workload.ada.CSI", "Workload.ada.csi", " workload.ada.csi", "workload.a/b.c")
        ),
        changed(lambda _auth, _identity, credential: credential.update(secret=[secret])),
        changed(lambda _auth, identity, _credential: identity.update(methods=["application_credential", "password"])),
        changed(lambda auth, _identity, _credential: auth.update(scope={"project": {"id": "bob"}})),
        changed(lambda auth, _identity, _credential: auth.update(scope={"system": {"all": True}})),
        "\N{BYTE ORDER MARK}" + json.dumps(login_body("ada", secret)),
    ]


@pytest.mark.parametrize("workloads", [CEILING, {}])
async def test_workload_login_reaches_neither_keystone_nor_a_log(restart, ada, cluster, monkeypatch, workloads):
    await grant(await restart(), ada, cluster.grantee())
    node = await restart(workloads=workloads)
    monkeypatch.setattr(facade, "forward", pytest.fail)
    secret = cluster.token(audience(node, "ada"))
    expired = cluster.token(audience(node, "ada"), exp=1)

    with capture_logs() as logs:
        assert (await present(node, "ada", secret)).status == (201 if workloads else 401)
        for body in (*mistyped_logins(secret), json.dumps(login_body("ada", expired))):
            headers = {"Content-Type": "application/json"}
            assert (await node.request("POST", "/v3/auth/tokens", data=body, headers=headers)).error == REFUSED, body

    written = f"{logs} {await node.events()}"
    assert "workload_refused" in written
    assert not any(part in written for token in (secret, expired) for part in token.split("."))


async def test_only_valid_tokens_use_up_the_projects_rate_limit(restart, ada, cluster):
    limit = {"login_rate_limit_burst_size": 2, "login_rate_limit_replenish_per_minute": 1}
    node = await restart(workloads=CEILING | limit)
    await grant(node, ada, cluster.grantee())
    await grant(node, member("bob", "bob"), cluster.grantee())

    for secret in bad_tokens(cluster, audience(node, "ada")).values():
        assert (await present(node, "ada", secret)).status == 401

    assert [(await log_in(node, "ada", cluster)).status for _ in range(3)] == [201, 201, 429]
    assert (await log_in(node, "bob", cluster)).status == 201


async def test_audit_and_metrics_cover_logins_and_refusals(node, granted, cluster):
    def logins(result):
        return metrics.REGISTRY.get_sample_value("moorage_delegation_workload_logins_total", {"result": result})

    before = [logins("ok"), logins("unauthorized")]
    pod = {"kubernetes.io": {"pod": {"name": "csi-0", "uid": "u"}}}
    await log_in(node, "ada", cluster, jti="first", **pod)
    await log_in(node, "ada", cluster, jti="second", run_id=7, lifetime=7200)
    await log_in(node, "ada", Issuer())

    accepted, refused = await node.events("service_grant.redeem")
    identity = {"issuer": CLUSTER, "subject": ACCOUNT, "key_id": cluster.kid}
    assert details(accepted)["workload_token"] == identity | {"jti": "first", "pod": "csi-0", "pod_uid": "u"}
    assert details(refused)["workload_token"] == identity | {"jti": "second", "run_id": "7"}
    assert (refused["outcome"], refused["initiator"]["id"]) == ("failure", "ada/csi")
    assert details(refused)["message"].startswith("exp:")
    assert [logins("ok"), logins("unauthorized")] == [before[0] + 1, before[1] + 2]


async def test_stolen_expired_token_cannot_flood_the_audit_log(node, granted, cluster):
    for _ in range(40):
        await log_in(node, "ada", cluster, exp=1)

    assert len(await node.events("service_grant.redeem")) == 30


async def test_workloads_token_delegates_and_deletes_nothing(restart, ada, cluster):
    node = await restart(delegation={"ec2_credentials": True, "human_grantees": True})
    await node.register()
    granted = await grant(node, ada, cluster.grantee())
    token = (await log_in(node, "ada", cluster)).headers["X-Subject-Token"]

    new_grant = {"service_grant": {"project_id": "ada", "grantee_workload": Issuer().grantee()}}
    for method, path, body in (
        ("POST", "/v4/service-grants", new_grant),
        ("POST", "/v3/users/ada/credentials/OS-EC2", {"tenant_id": "ada"}),
        ("DELETE", f"/v4/service-grants/{granted['id']}", None),
        ("DELETE", "/v4/workloads/ada/csi", None),
    ):
        assert (await node.request(method, path, json=body, token=token)).error == (403, "delegated_chain"), path

    assert (await node.exchange(token)).error == (400, "invalid_grant")
    assert (await node.renew(token)).error == (400, "invalid_grant")


async def test_only_the_workload_redeems_its_grant(restart, ada, cluster):
    node = await restart(delegation={"human_grantees": True})
    await node.register()
    granted = await grant(node, ada, cluster.grantee())

    assert (await node.redeem(granted)).error == (400, "invalid_grant")
    assert (await node.redeem(granted, svid=None, headers={"X-Auth-Token": ada.token})).error == (400, "invalid_grant")


async def test_jwt_svid_is_single_use_and_has_one_audience(node, ada):
    subject = spiffe_id("builder")
    url = audience(node, "ada")
    created = await grant(node, ada, {"name": "csi", "issuer": "spiffe", "subject": subject})
    svid = node.authority.jwt_svid(subject, url)

    assert created["grantee"]["issuer"] == "spiffe://cloud.test"
    assert [(await present(node, "ada", svid)).status for _ in range(2)] == [201, 401]

    for secret in (
        node.authority.jwt_svid(subject, [url, "other"]),
        node.authority.jwt_svid(subject, url, exp=int(time.time()) + 400),
        node.authority.jwt_svid(subject, url, jti=None),
        node.authority.jwt_svid(spiffe_id("other"), url),
        Issuer("spiffe://cloud.test", subject, kid=node.authority.jwt_key.thumbprint()).token(url, lifetime=60),
    ):
        assert (await present(node, "ada", secret)).error == REFUSED


async def test_only_an_authentic_jwt_svid_gets_a_reason(node, ada, cluster):
    await grant(node, ada, BUILDER)
    expired = node.authority.jwt_svid(BUILDER["subject"], audience(node, "ada"), exp=1)
    forger = Issuer("spiffe://cloud.test", BUILDER["subject"], kid=node.authority.jwt_key.thumbprint())

    assert "exp has passed" in (await present(node, "ada", expired)).message
    assert (await log_in(node, "ada", forger)).body == (await log_in(node, "ada", cluster, "unknown")).body


async def test_refused_attempts_of_a_grant_are_limited(restart, ada):
    limit = {"login_rate_limit_burst_size": 2, "login_rate_limit_replenish_per_minute": 1}
    node = await restart(workloads=CEILING | limit)
    await grant(node, ada, BUILDER)
    svid = node.authority.jwt_svid(BUILDER["subject"], audience(node, "ada"))

    assert [(await present(node, "ada", svid)).status for _ in range(3)] == [201, 401, 429]


async def test_stale_bundle_is_an_outage(node, ada, monkeypatch):
    await grant(node, ada, BUILDER)
    svid = node.authority.jwt_svid(BUILDER["subject"], audience(node, "ada"))
    monkeypatch.setattr(node.ctx.bundles, "check", Mock(side_effect=Unavailable("trust bundle", "stale")))

    assert (await present(node, "ada", svid)).error == UNAVAILABLE


async def test_log_names_workloads_that_are_turned_off(restart, cluster):
    node = await restart(workloads={})

    with capture_logs() as logs:
        assert (await log_in(node, "ada", cluster)).error == REFUSED

    [entry] = [entry for entry in logs if entry["event"] == "workload_refused"]
    assert "turned off" in entry["reason"]


async def test_node_with_a_wrong_clock_judges_no_token(node, granted, cluster, facts, monkeypatch):
    monkeypatch.setattr(facts, "check_clock", AsyncMock(side_effect=WrongClock(600)))

    assert (await log_in(node, "ada", cluster, exp=1)).error == UNAVAILABLE


async def test_missing_grant_is_no_refusal_after_a_rollback(node, cluster, monkeypatch):
    monkeypatch.setattr(node.ctx.rollback, "detected", True)
    monkeypatch.setattr(node.ctx.rollback, "check", AsyncMock(side_effect=StoreRolledBack()))

    assert (await log_in(node, "ada", cluster)).error == UNAVAILABLE


@pytest.mark.parametrize("status", [500, 503])
async def test_server_error_is_not_audited_as_a_refusal(node, granted, cluster, facts, monkeypatch, status):
    monkeypatch.setattr(facts, "access", AsyncMock(side_effect=ApiError(status, "failed", "the read failed")))

    assert (await log_in(node, "ada", cluster)).status == status
    assert await node.events("service_grant.redeem") == []
