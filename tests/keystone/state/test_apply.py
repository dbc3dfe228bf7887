"""`apply`, `plan`, `delete` and `force-rollout` with a state file."""

import shutil

import pytest
import yaml
from click.testing import CliRunner
from tests.keystone.plan import clouds
from tests.keystone.state.harness import NOBODY, directory

from moorage.apiserver.patch import merge_patch
from moorage.cli.apply import command
from moorage.core.errors import InputError

pytestmark = [pytest.mark.slow, pytest.mark.filterwarnings("ignore:Support for InfluxDB")]
CORP = "KeystoneIdentityBackend/corp"


def versions(folder):
    return {path: (path.stat().st_ino, path.stat().st_mtime_ns) for path in folder.rglob("*") if path.is_file()}


def stored_ldap(site):
    return site.cloud.configs[site.cloud.domain_id("corp")]["ldap"]


async def test_roles_are_granted_and_revoked(site):
    await site.apply(directory("member", "reader"))
    assert site.roles == {"member", "reader"}

    site.declare(directory("reader"))
    assert "CUTS ACCESS" in await site.change("plan", status=4)
    await site.change("apply", "--yes")
    assert site.roles == {"reader"}

    await site.change("delete", "--yes")
    assert (site.cloud.configs, site.cloud.services) == ({}, {})


@pytest.mark.parametrize("files", [False, True])
async def test_run_without_a_change_writes_nothing(site, files):
    if files:
        site.use_files()
    await site.apply(directory("member"), clouds.oidc())
    before = versions(site.folder), site.cloud.writes()

    await site.change("plan")
    await site.change("apply")
    assert (versions(site.folder), site.cloud.writes()) == before

    shutil.rmtree(site.out)
    await site.change("plan")
    await site.change("apply")
    assert (versions(site.folder)[site.state], site.cloud.writes()) == (before[0][site.state], before[1])
    assert (site.out / "federation/apache.conf").exists()


async def test_nothing_changes_without_confirmation(site):
    site.declare(directory("member"))

    await site.change("apply", "--dry-run")
    with pytest.raises(InputError, match="--yes"):
        await site.change("apply")

    assert (site.cloud.writes(), site.state.exists(), site.out.exists()) == ([], False, False)


async def test_drift_is_planned_and_repaired(site):
    await site.apply(directory("member"))
    site.cloud.federated.grants.clear()

    await site.change("plan", status=4)
    await site.change("apply", "--yes")

    assert site.roles == {"member"}


async def test_held_change_is_forced_once(site):
    await site.apply(directory())

    assert "ChangeHeldBack" in await site.apply(directory(idAttribute="entryUUID"), status=1)
    await site.run("force-rollout", CORP, "--dry-run")
    await site.change("apply", "--yes", status=1)
    assert stored_ldap(site)["user_id_attribute"] == "uid"

    await site.run("force-rollout", CORP)
    await site.change("apply", "--yes")
    assert stored_ldap(site)["user_id_attribute"] == "entryUUID"

    await site.apply(directory(), status=1)


async def test_new_password_is_tried_once_until_asked_again(site):
    await site.apply(directory())

    for _ in range(2):
        await site.apply(directory(), password="next", status=1)
    assert (site.refused_binds, site.cloud.failed_binds) == (1, 0)

    site.cloud.bind_password = "next"
    await site.run("reconcile", CORP)
    await site.change("apply", "--yes")
    assert stored_ldap(site)["password"] == "next"


@pytest.mark.parametrize("keeps_folder", [True, False])
@pytest.mark.parametrize(("users", "secrets"), [({"filter": NOBODY}, {}), ({}, {"password": "typo"})])
async def test_typo_reaches_no_file(site, keeps_folder, users, secrets):
    site.use_files()
    await site.apply(directory())
    file = site.out / "domains/keystone.corp.conf"
    working = file.read_text()
    if not keeps_folder:
        shutil.rmtree(site.out)

    for _ in range(2):
        await site.apply(directory(**users), **secrets, status=1)
        assert (file.exists() and file.read_text()) == (keeps_folder and working)

    await site.apply(directory(filter="(ou=north)"))
    assert "(ou=north)" in file.read_text()
    assert file.stat().st_mode & 0o077 == 0


async def test_first_apply_shows_a_filter_that_only_the_installed_file_has(site):
    site.use_files()
    site.declare(directory())
    installed = site.folder / "keystone.corp.conf"
    installed.write_text(f"[identity]\ndriver = ldap\n[ldap]\nurl = {clouds.DIRECTORY}\nuser_filter = (ou=north)\n")

    assert "(ou=north)" not in await site.change("apply", "--dry-run")
    assert "(ou=north)" in await site.change("apply", "--dry-run", "--current", installed)


@pytest.mark.parametrize("files", [False, True])
async def test_plan_needs_neither_secrets_nor_files(site, files):
    if files:
        site.use_files()
    await site.apply(directory(filter="(ou=north)"))
    manifest = site.folder / "public.yaml"
    public = [obj for obj in clouds.prerequisites(site.cloud.url, site.mode) if obj["kind"] != "Secret"]

    manifest.write_text(yaml.safe_dump_all([*public, directory(filter="(ou=north)")]))
    await site.run("plan", manifest)

    manifest.write_text(yaml.safe_dump_all([*public, directory()]))
    assert "WIDENS ACCESS" in await site.run("plan", manifest, status=4)


async def test_plan_names_the_failure_of_the_last_apply(site):
    site.use_files()
    installed = site.cloud.files.pop("corp")
    await site.apply(directory(), status=1)
    assert "ConfigurationIgnored" in await site.change("plan")

    site.cloud.files["corp"] = installed
    await site.apply(directory())
    assert "WARNINGS" not in await site.change("plan")


async def test_rebuilt_folder_warns_of_its_new_passphrase(site):
    for _ in range(2):
        assert "-oidc-crypto-passphrase" not in await site.apply(clouds.oidc())

    shutil.rmtree(site.out)
    assert "-oidc-crypto-passphrase" in await site.change("apply")


async def test_backend_without_a_manifest_stays_until_it_is_pruned(site):
    await site.apply(directory(), clouds.oidc())

    assert "NotDeclared" in await site.apply(directory(), status=1)
    assert site.cloud.federated.providers["acme"]["enabled"]

    await site.change("apply", "--yes", "--prune")
    assert not site.cloud.federated.providers["acme"]["enabled"]
    assert not list(site.out.rglob("*.client"))


async def test_released_provider_keeps_its_files(site):
    await site.apply(directory(), merge_patch(clouds.oidc(), {"spec": {"onDelete": "Release"}}))
    site.declare(directory())

    assert "acme: released" in await site.change("apply", "--yes", "--prune")
    assert "/acme/" in (site.out / "federation/apache.conf").read_text()

    shutil.rmtree(site.out)
    assert "released domains acme" in await site.change("apply")


async def test_files_need_a_folder_of_their_own(site):
    site.declare(clouds.oidc())

    for out in ((), ("--out", site.folder)):
        with pytest.raises(InputError, match="--out"):
            await site.run("apply", site.folder / "cloud.yaml", "--yes", *out)

    assert site.cloud.writes() == []


@pytest.mark.parametrize("words", [("--os-cloud", "x"), ("--prune",), ("--state", "s", "--kubeconfig", "k")])
def test_mixed_options_are_refused(words):
    done = CliRunner().invoke(command, ["missing.yaml", *words])

    assert (done.exit_code, "--state" in done.output) == (2, True)


async def test_pruned_backend_returns_to_its_domain(site):
    await site.apply(directory(), clouds.oidc())
    domain = site.cloud.domain_id("acme")
    site.declare(directory())
    await site.change("apply", "--yes", "--prune")

    await site.apply(directory(), clouds.oidc())

    assert site.cloud.federated.providers["acme"]["domain_id"] == domain
