"""heat-engine refuses to start with a configuration that cannot work."""

import re
import shutil
import subprocess

import pytest
from tests.real.environments import install_moorage_auth
from tests.real.heat import Heat, environment
from tests.real.process import running

pytestmark = pytest.mark.acceptance
CONF = """\
[DEFAULT]
transport_url = fake://
auth_encryption_key = 0123456789abcdef0123456789abcdef
keystone_backend = moorage_auth.heat.backend.GrantBackend
[service_grants]
patch_engine = true
[trustee]
auth_type = v4trustee
delegation_url = https://127.0.0.1:9
svid_cert = svid.pem
svid_key = svid.key
"""
UNSUPPORTED = r"patch_engine: supports only Heat .*27, but this is 99\.0\.0"


@pytest.fixture
def heat(tmp_path):
    heat = Heat(tmp_path / "heat", install_moorage_auth(environment(), tmp_path / "plugins"))
    heat.configure("0-base", CONF)
    return heat


def failure(heat):
    engine = heat.engine
    result = subprocess.run(engine.argv, cwd=engine.folder, env=engine.env, capture_output=True, text=True, timeout=200)
    assert result.returncode == 1
    return result.stderr.splitlines()[-1]


@pytest.fixture
def untested_version(heat, tmp_path):
    [installed] = heat.venv.glob("lib/*/site-packages/openstack_heat-*.dist-info")
    metadata = shutil.copytree(installed, tmp_path / "plugins" / "openstack_heat-99.0.0.dist-info") / "METADATA"
    metadata.write_text(re.sub(r"(?m)^Version: .*", "Version: 99.0.0", metadata.read_text()))


def test_an_untested_version_is_refused_if_the_patch_is_demanded(heat, untested_version):
    assert re.search(UNSUPPORTED, failure(heat))


def test_an_untested_version_starts_unpatched_by_default(heat, untested_version):
    heat.configure("0-base", CONF.replace("patch_engine = true\n", ""))
    heat.configure("0-workers", "[DEFAULT]\nnum_engine_workers = 1\n")
    log = heat.folder / "heat-engine.log"

    with running(heat.engine) as engine:
        engine.wait_until(lambda: "Starting engine_worker" in log.read_text(), limit=120)

    assert re.search(f"WARNING .*unpatched.*{UNSUPPORTED}", log.read_text())


@pytest.mark.parametrize(
    ("section", "option", "value"),
    [
        ("DEFAULT", "keystone_backend", "other.Backend"),
        ("DEFAULT", "deferred_auth_method", "password"),
        ("service_grants", "return_to_trusts", "true"),
        ("service_grants", "project_ids", "abc"),
        ("trustee", "auth_type", "password"),
        ("trustee", "delegation_url", "http://127.0.0.1:9"),
    ],
)
def test_a_bad_option_is_named(heat, section, option, value):
    heat.configure("1-bad", f"[{section}]\n{option} = {value}\n")
    assert f"[{section}] {option}:" in failure(heat)
