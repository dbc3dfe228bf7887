"""The settings that follow a container's memory limit. tests/e2e/cinder/test_memory.py measures the defaults."""

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st
from tests.keystone.folders import CASES, plain

from moorage.app.offline.lint import lint_files
from moorage.cinder.service.storage.backup_target import backup_target
from moorage.cinder.service.validation.combinations import find_warnings
from moorage.cinder.types.service import KIND
from moorage.cinder.workload import concurrency

MIB = 2**20
MINIMAL = plain(CASES / "cinder-service" / "admission" / "00-minimal" / "given.yaml")["object"]
EXPORT = {"server": "localhost", "path": "/backups"}
POOL = {"pool": "p", "user": "u", "monitors": ["localhost"], "networks": ["127.0.0.0/8"], "keySecretRef": {"name": "k"}}
OPERATIONS = "backup_max_operations"


def cinder(limit=None, **options):
    """A limit of "" declares resources without one."""
    resources = {"limits": {"memory": limit} if limit else {}}
    block = {} if limit is None else {"deployment": {"resources": resources}}
    return MINIMAL | {"spec": MINIMAL["spec"] | {"backup": block, "volume": block, "extraConfig": {"DEFAULT": options}}}


def target(type_="RBD", **spec):
    spec |= {"cinderRef": {"name": MINIMAL["metadata"]["name"]}, "type": type_}
    return MINIMAL | {"kind": "CinderBackupBackend", "spec": spec | {type_.lower(): POOL if type_ == "RBD" else EXPORT}}


def defaults(service, backend):
    parsed = KIND.parse(service)
    return concurrency.backup_defaults(parsed, backup_target(parsed, [backend]).all_options)


def warned_fields(*resources):
    return [text.partition(":")[0] for _, _, text in find_warnings(resources)]


SETTINGS = {
    "Ceph": (cinder(), target(), "4", False),
    "NFS": (cinder(), target("NFS"), "3", False),
    "higher limit": (cinder("2Gi"), target(), "11", False),
    "no limit": (cinder(""), target(), "15", False),
    "larger chunks": (cinder(backup_ceph_chunk_size=str(128 * MIB)), target(), "1", False),
    "two workers": (cinder(backup_workers="2"), target(), "2", False),
    "limit too low": (cinder("300Mi"), target(), "1", True),
    "files too large": (cinder(), target("NFS", fileSize=512 * MIB), "1", True),
    "own number that fits": (cinder(backup_max_operations="2"), target(), None, False),
    "own number too high": (cinder(), target(extraOptions={OPERATIONS: "15"}), None, True),
    "unlimited operations": (cinder(backup_max_operations="0"), target(), None, True),
}


@pytest.mark.parametrize("name", SETTINGS)
def test_operations_follow_the_limit(name):
    service, backend, operations, warns = SETTINGS[name]

    assert defaults(service, backend).get(OPERATIONS) == operations
    assert warned_fields(service, backend) == ["spec.backup.deployment.resources.limits.memory"] * warns


@pytest.mark.parametrize("is_inline", [True, False])
def test_lint_warns_without_any_volume_backend(tmp_path, is_inline):
    service = cinder("300Mi")
    service["spec"]["backup"] = service["spec"]["backup"] | {"enabled": is_inline, "ceph": POOL}
    manifests = tmp_path / "cinder.yaml"
    manifests.write_text(yaml.safe_dump_all([service] if is_inline else [service, target()]))

    paths = [finding.path for finding in lint_files([str(manifests)], ()).findings]

    assert "spec.backup.deployment.resources.limits.memory" in paths


@given(limit=st.integers(1024, 4096), file_mib=st.integers(1, 128), type_=st.sampled_from(["NFS", "RBD"]))
def test_default_is_the_highest_number_without_a_warning(limit, file_mib, type_):
    backend = target(type_, fileSize=file_mib * MIB)
    chosen = int(defaults(cinder(f"{limit}Mi"), backend)[OPERATIONS])

    def warns(operations):
        return bool(warned_fields(cinder(f"{limit}Mi", backup_max_operations=str(operations)), backend))

    assert not warns(chosen)
    assert warns(chosen + 1) or chosen == 15


@pytest.mark.parametrize(
    ("limit", "values", "warnings"), [(None, [], 0), ("2Gi", ["12"], 0), ("", ["64"], 0), ("300Mi", ["1"], 1)]
)
def test_conversions_follow_the_limit(limit, values, warnings):
    parsed = KIND.parse(cinder(limit))

    assert [variable["value"] for variable in concurrency.conversions_env(parsed)] == values
    assert len([*concurrency.conversion_warnings(parsed)]) == warnings
