"""The migration guide's commands leave no working trust and no EC2 credential of one, on a real Keystone."""

import json
import subprocess
import sys
import uuid
from importlib.resources import files
from pathlib import Path

import pytest
from tests.delegation.releases.hosts import RELEASES
from tests.docs.commands import blocks
from tests.keystone.audit.running import PROJECT, SYSTEM, environment, findings, gaps, login, report
from tests.keystone.offboarding.logins import ec2_key, is_valid, logs_in, password, s3_works, trust_scope
from tests.real import glance
from tests.real.delegation.cloud import running_cloud
from tests.real.keystone import PASSWORD

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(900)]

CONF = "[trust]\nallow_redelegation = true\n[cache]\nbackend = dogpile.cache.memory_pickle\n"


@pytest.fixture(params=[30, 25])
def release(request):
    return request.param


@pytest.fixture
def cloud(release, tmp_path):
    packages = RELEASES[0].keystone_packages() if release == 25 else None
    with running_cloud(tmp_path / "keystone", CONF, packages) as running:
        yield running


def trust_token(trustee, trust):
    return trustee.cloud.login("password", password(trustee), trust_scope(trust))


def key_under_trust(release, owner, trustee, trust):
    """Keystone 30 no longer lets a trust's token create one, but accepts those from before an upgrade."""
    if release == 25:
        return ec2_key(owner, trust_token(trustee, trust))

    key = {"access": uuid.uuid4().hex, "secret": uuid.uuid4().hex, "trust_id": trust}
    credential = {"type": "ec2", "user_id": owner.id, "project_id": owner.project_id, "blob": json.dumps(key)}
    owner.cloud.call("POST", "/credentials", {"credential": credential})
    return key


def redelegated(owner, trustee, *, impersonation):
    """Return a trust and one that was redelegated from it."""
    parent = owner.trust(trustee, allow_redelegation=True, impersonation=impersonation)
    trust = {"trustor_user_id": (owner if impersonation else trustee).id, "trustee_user_id": trustee.id}
    trust |= {"project_id": owner.project_id, "impersonation": False, "roles": [{"name": "member"}]}
    child = owner.cloud.call("POST", "/OS-TRUST/trusts", {"trust": trust}, trust_token(trustee, parent))
    return parent, child["trust"]["id"]


def test_guide_ends_all_trusts(cloud, release, tmp_path):
    owner = cloud.user("member")
    trustee = cloud.user("member", project_id=owner.project_id)
    trusts = [
        owner.trust(trustee),
        *redelegated(owner, trustee, impersonation=True),
        *redelegated(owner, trustee, impersonation=False),
    ]
    trust_token(trustee, owner.trust(trustee, remaining_uses=1))
    tokens = [trust_token(trustee, trust) for trust in trusts]
    trusts.append(owner.trust(trustee, project_id=None, roles=[]))  # Keystone issues no token for this one

    own_key = ec2_key(owner, owner.token)
    key = key_under_trust(release, owner, trustee, trusts[0])
    key_under_trust(release, owner, trustee, deleted := owner.trust(trustee))
    cloud.call("DELETE", f"/OS-TRUST/trusts/{deleted}")

    with (cloud.server.folder / "etc/policy.yaml").open("a") as policy:
        policy.write((files("moorage.delegation.policy") / "keystone-no-trusts.yaml").read_text())
    assert s3_works(cloud, key)

    admin = login(cloud.server, "admin", SYSTEM)
    env = environment(tmp_path, admin)
    env["PATH"] = f"{Path(sys.executable).parent}:{glance.environment()}/bin:{env['PATH']}"
    assert not any(id.startswith("trust-") for id, _ in findings(report(tmp_path, admin)))

    listed, removed = (
        subprocess.run(["bash", "-ec", block], cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
        for block in blocks("docs/delegation/migrate-from-trusts.md", "Remove the remaining trusts", "sh")
    )

    assert len(listed.stdout.splitlines()) == len(trusts) + 2, listed.stderr
    assert key["secret"] not in (tmp_path / "audit.json").read_text()
    assert (removed.returncode, "-remains" in removed.stdout) == (0, False), removed.stdout + removed.stderr

    assert [trust for trust in trusts if logs_in(cloud, "password", password(trustee), trust_scope(trust))] == []
    assert [is_valid(cloud, token) for token in tokens] == [False] * len(tokens)
    assert (s3_works(cloud, key), s3_works(cloud, own_key)) == (False, True)
    assert len(cloud.call("GET", "/credentials", token=cloud.system_token)["credentials"]) == 1

    id, _ = cloud.user("admin").application_credential()
    hidden = {"OS_AUTH_URL": cloud.url, "OS_AUTH_TYPE": "v3applicationcredential"}
    hidden |= {"OS_APPLICATION_CREDENTIAL_ID": id, "OS_APPLICATION_CREDENTIAL_SECRET": PASSWORD}
    for variables in (hidden, login(cloud.server, "admin", PROJECT)):
        assert ("forbidden", "EC2 credentials of trusts") in gaps(report(tmp_path, variables, "--no-trusts"))
