"""The audit tries each directory, and avoids requests that could block a worker or lock an account."""

import threading

import pytest
from tests.fakes.keystone.permissive import error, rule
from tests.keystone.audit.running import findings, report
from tests.keystone.backend.probe_targets import server_replying, silent_server

pytestmark = [pytest.mark.integration, pytest.mark.slow]


@pytest.fixture
def unclear():
    """A URL that proves nothing about what Keystone would meet."""
    with server_replying(b"") as port:
        yield f"ldap://127.0.0.1:{port}"


def map_groups(fake, domain):
    fake.add_provider("acme", rule("OIDC-sub", groups="a;b;c;d", domain={"name": domain}))


def unseen(result):
    return {gap["object"] for gap in result["notSeen"]}


def test_unreachable_directory_is_tried_only_on_request(fake, audit, unclear):
    fake.add_domain("corp", url=unclear)
    assert "the directory of domain corp" in unseen(audit())
    assert "GET /users" not in fake.requests

    assert "the directory of domain corp" not in unseen(audit("--directories", "all"))
    assert "GET /users" in fake.requests


def test_keystone_is_not_sent_to_a_silent_server(fake, audit):
    map_groups(fake, "corp")
    with silent_server() as url:
        fake.add_domain("corp", url=url, tls_cacertfile="/ca.pem")
        result = audit("--directories", "all")

    assert findings(result) == {("ldap-server-silent", "domain corp")}
    assert not {"GET /users", "GET /groups"} & set(fake.requests)
    assert "names in role assignments" in unseen(result)


def test_failed_bind_account_is_used_once(fake, audit, unclear):
    for name, account in (("a", "cn=one"), ("b", "CN=one"), ("c", "cn=two")):
        fake.add_domain(name, url=unclear, user=account)
    map_groups(fake, "a")
    fake.intercept = lambda request: error(500) if request == "GET /users" else None
    result = audit("--directories", "all")

    assert {name for id, name in findings(result) if id == "ldap-lookup-fails"} == {"domain a", "domain c"}
    assert "the directory of domain b" in unseen(result)
    assert "GET /groups" not in fake.requests


def test_lookups_stop_after_a_timeout(fake, tmp_path, unclear):
    for name in "abc":
        fake.add_domain(name, url=unclear, user=f"cn={name}")
    finished = threading.Event()
    fake.intercept = lambda request: (0, None) if request == "GET /users" and finished.wait(60) else None
    result = report(tmp_path, fake.environment | {"OS_API_TIMEOUT": "5"}, "--directories", "all")
    finished.set()

    assert fake.requests.count("GET /users") == 1
    assert {"the directory of domain b", "names in role assignments"} <= unseen(result)


def test_failing_domain_file_is_asked_for_one_group(fake, audit):
    fake.add_domain("corp")
    map_groups(fake, "corp")
    fake.intercept = lambda request: error(500) if request == "GET /groups" else None
    assert not audit()["complete"]
    assert fake.requests.count("GET /groups") == 1
