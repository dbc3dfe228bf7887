"""One table of cases holds oslo.policy and a real OPA to the same decisions."""

from dataclasses import replace
from importlib.resources import files

import aiohttp
import pytest
import requests
from tests.real.etcd import CACHE, built
from tests.real.ports import free_port
from tests.real.process import Command, running

from moorage.core.errors import InputError
from moorage.delegation.errors import Unavailable
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.delegation.policy.engines import OpaPolicy, OsloPolicy
from moorage.delegation.policy.rules import ACTIONS


def user(role="member", id="someone", **scope):
    return Caller(AuthType.PLAIN, user_id=id, roles={role: role}, **scope)


def grant(*verbs):
    return {f"service_grant:{verb}" for verb in verbs}


TARGET = {"grantor_user_id": "alice", "grantee_client_id": "heat", "grantee_user_id": "bob"}
TARGET |= {"project_id": "p", "domain_id": "d", "project_domain_id": "e"}
WORKLOAD = TARGET | {"grantee_type": "workload"}
GRANTOR, MANAGE = user(id="alice", project_id="p"), grant("list", "show", "delete")
READ_CLIENTS, VALIDATE = {"oauth2_client:list", "oauth2_client:show"}, {"token:validate"}
FOR_MEMBERS = {"workload_grant:create"}
CASES = {
    "unrelated member": (user(project_id="p"), TARGET, set()),
    "grantor": (GRANTOR, TARGET, MANAGE | grant("create")),
    "grantor's credential": (replace(GRANTOR, auth_type=AuthType.APP_CRED), TARGET, MANAGE | grant("create")),
    "scope drift": (replace(GRANTOR, auth_type=AuthType.APP_CRED, project_id="q"), TARGET, grant("list")),
    "human grantee": (user(id="bob"), TARGET, MANAGE),
    "grantee": (Caller(AuthType.SVID, client_id="heat"), TARGET, MANAGE),
    "other service": (Caller(AuthType.SVID, client_id="nova"), TARGET, set()),
    "actor only": (Caller(AuthType.SERVICE_GRANT, user_id="x", project_id="p", client_id="heat"), TARGET, set()),
    "resolver": (Caller(AuthType.SVID, is_resolver=True), TARGET, grant("show")),
    "project manager": (user("Manager", project_id="p"), TARGET, MANAGE),
    "other project's admin": (user("admin", project_id="q"), TARGET, VALIDATE | {"project:read"}),
    "grantor's domain manager": (user("manager", domain_id="d"), TARGET, MANAGE | READ_CLIENTS),
    "project's domain manager": (user("manager", domain_id="e"), TARGET, MANAGE | READ_CLIENTS),
    "other domain's manager": (user("manager", domain_id="f"), TARGET, set()),
    "domain reader": (user("reader", domain_id="d"), TARGET, set()),
    "service account": (user("service", project_id="q"), TARGET, VALIDATE),
    "token owner": (user(), {"user_id": "someone"}, VALIDATE),
    "system reader": (user("reader", system=True), TARGET, grant("list", "show") | READ_CLIENTS | VALIDATE),
    "workload's project member": (user(project_id="p"), WORKLOAD, grant("list", "show")),
    "workload's project reader": (user("reader", project_id="p"), WORKLOAD, set()),
    "other project's member": (user(project_id="q"), WORKLOAD, set()),
    "system admin": (user("admin", system=True), TARGET, set(ACTIONS) - grant("create") - FOR_MEMBERS),
    "unset fields": (Caller(AuthType.SVID, roles={"m": "manager"}), dict.fromkeys(TARGET), set()),
}


@pytest.fixture(scope="module")
def opa_url(tmp_path_factory):
    port, rego = free_port(), files("moorage.delegation.policy") / "delegation.rego"
    argv = [
        built(CACHE / "opa-1.17.0/bin/opa"),
        "run",
        "--server",
        f"--addr=127.0.0.1:{port}",
        "--skip-version-check",
        rego,
    ]
    url = f"http://127.0.0.1:{port}"
    command = Command("opa", argv, tmp_path_factory.mktemp("opa"))
    with running(command, port=port, ready=lambda: requests.get(f"{url}/health").ok):
        yield url


@pytest.fixture(params=["oslo", pytest.param("opa", marks=pytest.mark.conformance)])
async def policy(request):
    async with aiohttp.ClientSession() as session:
        yield OsloPolicy(None) if request.param == "oslo" else OpaPolicy(request.getfixturevalue("opa_url"), session)


@pytest.mark.case("T70")
@pytest.mark.parametrize("name", CASES)
async def test_decisions(policy, name):
    caller, target, expected = CASES[name]
    allowed = {action for action in (*ACTIONS, "unknown:action") if await policy.allows(action, caller, target)}
    assert allowed == expected | {"delegatable_service:list"} | (FOR_MEMBERS if "member" in caller.roles else set())


@pytest.mark.conformance
async def test_opa_without_a_decision_fails_closed(opa_url):
    async with aiohttp.ClientSession() as session:
        with pytest.raises(Unavailable):
            await OpaPolicy(f"{opa_url}/v1/data/missing", session).allows("service_grant:show", GRANTOR, TARGET)


async def test_an_override_replaces_one_rule(tmp_path):
    (tmp_path / "policy.yaml").write_text('"service_grant:create": "role:operator"')
    policy = OsloPolicy(tmp_path / "policy.yaml")
    assert not await policy.allows("service_grant:create", GRANTOR, TARGET)
    assert await policy.allows("service_grant:show", GRANTOR, TARGET)


@pytest.mark.parametrize("text", ["[a]", "{", "grantor: 1", "grantor: rule:missing", '"service_grant:craete": "!"'])
def test_a_bad_override_file_stops_start_up(tmp_path, text):
    (tmp_path / "policy.yaml").write_text(text)
    with pytest.raises(InputError, match=r"policy\.file"):
        OsloPolicy(tmp_path / "policy.yaml")
