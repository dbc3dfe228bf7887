"""The engine patch accepts whole series of Heat, and each of its wrappers works on the older ones."""

import pytest
from tests.real.delegation.cloud import running_cloud
from tests.real.delegation.heat_deployment import HeatDeployment, Stack
from tests.real.heat import LOCK, OLDER_LOCKS

from moorage_auth.heat.releases import SERIES, Unsupported, check_methods, check_series


@pytest.mark.parametrize("series", SERIES)
def test_each_accepted_series_is_tested(series):
    assert f"openstack-heat=={series}." in OLDER_LOCKS.get(series, LOCK).read_text()


@pytest.mark.parametrize("version", ["25.0.0", "26.1.0", "27.0.2", "27.0.2.dev5"])
def test_any_release_of_a_series_is_accepted(version):
    check_series(version)


@pytest.mark.parametrize("version", ["24.1.2", "28.0.0.0rc1", "270.0"])
def test_another_series_is_refused(version):
    with pytest.raises(Unsupported, match=version):
        check_series(version)


@pytest.mark.parametrize(
    ("name", "changed"),
    [("_prepare_stack_updates", None), ("delete_stack", lambda self, cnxt, stack_identity, force: None)],
)
def test_a_changed_method_is_named(name, changed):
    class EngineService:
        def _prepare_stack_updates(self, cnxt, current_stack): ...
        def delete_stack(self, cnxt, stack_identity): ...
        def resource_signal(self, cnxt, stack_identity, resource_name, details, sync_call): ...

    check_methods(EngineService)

    setattr(EngineService, name, changed)
    with pytest.raises(Unsupported, match=name):
        check_methods(EngineService)


@pytest.fixture(params=OLDER_LOCKS)
def site(request, tmp_path):
    with running_cloud(tmp_path / "keystone") as cloud:
        site = HeatDeployment(tmp_path, cloud)
        site.heat_lock = OLDER_LOCKS[request.param]
        with site.servers():
            site.add_trustee()
            site.heat.start()
            yield site


def check_scaling(site, stack, *, trusts=0, grants=0):
    assert (len(site.trusts(stack.user)), len(site.grants(stack.user))) == (trusts, grants)

    before = site.image_count(stack.user)
    assert stack.scale_up().ok
    assert site.image_count(stack.user) == before + 1


@pytest.mark.acceptance
@pytest.mark.timeout(900)
def test_an_older_heat_moves_repairs_and_returns_stacks(site):
    moved = site.new_stack()
    check_scaling(site, moved, trusts=1)

    # This Keystone refuses trusts to application credentials.
    created = Stack(site, "web", site.cloud.user("member"))
    credential_id, token = created.user.application_credential(unrestricted=True)
    assert not created.create(token).ok

    site.use_grants()
    site.heat.start()
    assert moved.update().ok
    check_scaling(site, moved, grants=1)

    assert created.create(token).ok
    check_scaling(site, created, grants=1)

    path = f"/users/{created.user.id}/application_credentials/{credential_id}"
    site.cloud.call("DELETE", path, token=created.user.token)
    assert created.scale_up().status_code == 403
    assert credential_id in created.show()["stack_status_reason"]

    created.user = site.cloud.user("member", project_id=created.user.project_id)
    assert created.update().ok
    check_scaling(site, created, grants=1)
    assert created.delete().ok
    assert not site.grants(created.user)

    site.heat.configure(
        "4-back", "[DEFAULT]\nreauthentication_auth_method = trusts\n[service_grants]\nreturn_to_trusts = true\n"
    )
    site.heat.start()
    assert moved.update().ok
    check_scaling(site, moved, trusts=1)
