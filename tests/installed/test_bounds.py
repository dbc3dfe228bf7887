"""Both distributions work at each end of their declared dependency ranges."""

import sys

import pytest
from tests.delegation.releases.hosts import run_self_contained_tests
from tests.docs.commands import ROOT
from tests.real.wheels import run, user_environment

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

# The scripts run in the services' images, with their libraries, the Heat adapter in Heat, and the panel in Horizon.
IMPORT_ALL = """
import importlib, pkgutil, sys
package = importlib.import_module(sys.argv[1])
for module in pkgutil.walk_packages(package.__path__, f"{package.__name__}."):
    skipped = (".__main__", ".scripts.", ".heat.", "moorage_auth.horizon.", ".octavia_wsgi", ".magnum_filter")
    skipped += (".glance_imports",)  # imports Glance
    if not any(part in module.name for part in skipped):
        importlib.import_module(module.name)
"""


@pytest.mark.parametrize(
    ("venv", "package"),
    [("newest", "moorage"), ("newest", "moorage_auth"), ("lowest", "moorage"), ("lowest_auth", "moorage_auth")],
    indirect=["venv"],
)
def test_every_module_imports(venv, package):
    run(venv / "bin/python", "-c", IMPORT_ALL, package, cwd=venv, env=user_environment())


@pytest.mark.parametrize("venv", ["newest", "lowest_auth"], indirect=True)
def test_plugins_and_middleware_pass_their_tests(venv, tmp_path):
    run_self_contained_tests(venv, tmp_path)


def test_overridden_private_methods_work_with_the_newest_libraries(newest):
    """The readers of clouds.yaml and of domain files depend on internals of openstacksdk and oslo.config."""
    (libraries,) = newest.glob("lib/python*/site-packages")
    files = ("tests/openstack/test_clouds.py", "tests/cli/test_keystone_import.py")
    options = ("-p", "no:cacheprovider", "-W", "ignore", "-m", "not e2e and not acceptance")

    environment = user_environment() | {"PYTHONPATH": str(libraries)}
    run(sys.executable, "-m", "pytest", *options, *files, cwd=ROOT, env=environment)
