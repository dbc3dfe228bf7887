"""What the Job of the volume types writes to Cinder's database, and what the monitor then reports."""

import pytest
from tests.cinder.type_database import empty_database

from moorage.cinder.scripts.commands import apply_types
from moorage.cinder.scripts.monitors.type_records import CHANGED, read_records, revision_in_effect, type_by_name
from moorage.cinder.scripts.patches.type_guards import DEFAULT, REMOVED, RESERVED

HOST = "cinder@fast"
SELECTS = {"volume_backend_name": "fast"}
NVME = {"name": "nvme", "private": True}
STANDARD = {"name": "standard", "default": True}


@pytest.fixture
def database():
    cursor = empty_database()
    yield cursor
    cursor.connection.close()


def apply(database, *declared, host=HOST, configured=""):
    """Return the paths of the conflicts."""
    return [text.partition(":")[0] for text in apply_types.apply(database, host, "r1", declared, configured)]


def is_reserved(database):
    return HOST in read_records(database, RESERVED)


def add_volume(database, name):
    database.add("volumes", volume_type_id=type_by_name(database, name).id)


def add_foreign(database, name, *, is_public, **specs):
    database.add("volume_types", id="foreign", name=name, is_public=is_public)
    for key, value in specs.items():
        database.add("volume_type_extra_specs", volume_type_id="foreign", key=key, value=value)
    return type_by_name(database, name)


def test_types_are_created_as_declared(database):
    assert apply(database, NVME | {"extraSpecs": {"a": "1"}}, STANDARD) == []

    assert type_by_name(database, "nvme")[2:] == (True, SELECTS | {"a": "1"})
    assert type_by_name(database, "standard")[2:] == (False, SELECTS)
    assert read_records(database, DEFAULT) == {HOST: type_by_name(database, "standard").id}
    assert not is_reserved(database)


@pytest.mark.parametrize("edit", [[{"name": "nvme"}], []], ids=["line", "list"])
def test_omission_opens_neither_type_nor_backend(database, edit):
    apply(database, NVME)
    apply(database, *edit)
    assert is_reserved(database)

    apply(database, {"name": "nvme"})
    assert type_by_name(database, "nvme").is_private
    assert is_reserved(database)


def test_removed_list_leaves_an_open_backend_open(database):
    apply(database, STANDARD)
    apply(database)

    assert not is_reserved(database)


def test_written_false_opens_type_and_backend(database):
    apply(database, NVME)
    apply(database, {"name": "nvme", "private": False})

    assert not type_by_name(database, "nvme").is_private
    assert not is_reserved(database)


def test_type_that_stays_private_does_not_become_the_default(database):
    apply(database, NVME)

    assert apply(database, {"name": "nvme", "default": True}) == ["spec.volumeTypes[0]"]
    assert read_records(database, DEFAULT) == {}


def test_removed_type_is_closed_and_deleted_once_unused(database):
    apply(database, STANDARD)
    id = type_by_name(database, "standard").id
    add_volume(database, "standard")
    for table in ("volume_type_projects", "default_volume_types"):
        database.add(table, volume_type_id=id, project_id="optics")

    apply(database)
    assert type_by_name(database, "standard")[2:] == (True, SELECTS | {REMOVED: "true"})
    assert database.column("project_id", "volume_type_projects") == []
    assert database.column("project_id", "default_volume_types") == []
    assert read_records(database, DEFAULT) == {}
    assert revision_in_effect(database, HOST) == "r1"

    database.execute("UPDATE volumes SET deleted = 1")
    assert revision_in_effect(database, HOST) == CHANGED

    apply(database)
    assert type_by_name(database, "standard") is None


def test_type_stays_while_cinder_conf_names_it(database):
    apply(database, {"name": "Fast SSD"}, NVME)
    before = type_by_name(database, "Fast SSD")

    assert apply(database, configured="fast ssd") == ["spec.volumeTypes"]
    apply_types.detach(database, HOST, "fast ssd")
    assert [type_by_name(database, name) for name in ("Fast SSD", "nvme")] == [before, None]

    assert apply(database) == []
    assert type_by_name(database, "Fast SSD") is None


def test_foreign_type_in_cinder_conf_is_no_conflict(database):
    add_foreign(database, "standard", is_public=True, **SELECTS)
    apply(database, STANDARD)

    assert apply(database, configured="standard") == []


def test_restored_type_has_its_id_and_is_public_again(database):
    apply(database, STANDARD)
    before = type_by_name(database, "standard")
    add_volume(database, "standard")

    apply(database)
    apply(database, STANDARD)

    assert type_by_name(database, "standard") == before


@pytest.mark.parametrize(("is_encrypted", "is_kept"), [(True, True), (False, False)])
def test_encrypted_type_is_kept_for_encrypted_backups(database, is_encrypted, is_kept):
    apply(database, NVME)
    database.add("backups", encryption_key_id="key")
    if is_encrypted:
        database.add("encryption", volume_type_id=type_by_name(database, "nvme").id)

    apply(database)

    assert (type_by_name(database, "nvme") is not None) == is_kept


HAND_MADE = {
    "opened": "UPDATE volume_types SET is_public = 1",
    "renamed": "UPDATE volume_types SET name = 'other'",
    "deleted": "UPDATE volume_types SET deleted = 1",
    "changed spec": "UPDATE volume_type_extra_specs SET value = 'other'",
    "added spec": "INSERT INTO volume_type_extra_specs (volume_type_id, key, value) SELECT id, 'a', '1' FROM volume_types",
}


@pytest.mark.parametrize("change", HAND_MADE)
def test_hand_made_change_is_noticed_and_put_back(database, change):
    apply(database, NVME)
    apply(database, {"name": "nvme"})

    database.execute(HAND_MADE[change])
    assert revision_in_effect(database, HOST) == CHANGED

    apply(database, {"name": "nvme"})
    assert database.column("name", "volume_types") == ["nvme"]
    assert type_by_name(database, "nvme")[2:] == (True, SELECTS)
    assert revision_in_effect(database, HOST) == "r1"


def test_quotas_follow_a_name_that_is_put_back(database):
    apply(database, NVME)
    database.execute(HAND_MADE["renamed"])
    database.add("quotas", resource="gigabytes_other")

    apply(database, NVME)

    assert database.column("resource", "quotas") == ["gigabytes_nvme"]


def test_name_is_not_put_back_if_another_type_has_it(database):
    apply(database, NVME)
    database.execute(HAND_MADE["renamed"])
    add_foreign(database, "nvme", is_public=True)

    assert apply(database, NVME) == ["spec.volumeTypes[0]"]
    assert sorted(database.column("name", "volume_types")) == ["nvme", "other"]


def test_access_to_a_removed_type_is_noticed(database):
    apply(database, NVME)
    add_volume(database, "nvme")
    apply(database)

    database.add("volume_type_projects", volume_type_id=type_by_name(database, "nvme").id)

    assert revision_in_effect(database, HOST) == CHANGED


@pytest.mark.parametrize(
    ("foreign", "conflicts"),
    [
        ({"is_public": False, "a": "1", **SELECTS}, []),
        ({"is_public": False, "a": "1", "volume_backend_name": "slow"}, ["spec.volumeTypes[0]"]),
        ({"is_public": True, "a": "1", **SELECTS}, ["spec.volumeTypes[0]"]),
        ({"is_public": False, "a": "2", **SELECTS}, ["spec.volumeTypes[0]"]),
        ({"is_public": False, "a": "1", REMOVED: "true", **SELECTS}, ["spec.volumeTypes[0]"]),
    ],
)
def test_foreign_type_is_never_changed_or_deleted(database, foreign, conflicts):
    before = add_foreign(database, "NVMe", **foreign)

    assert apply(database, NVME | {"extraSpecs": {"a": "1"}}, {"name": "second", "private": True}) == conflicts
    assert type_by_name(database, "second") is not None
    assert is_reserved(database)

    apply(database)
    apply_types.detach(database, HOST)
    assert type_by_name(database, "nvme") == before


def test_type_of_another_backend_is_a_conflict(database):
    apply(database, NVME, host="cinder@slow")

    assert apply(database, NVME) == ["spec.volumeTypes[0]"]
    assert revision_in_effect(database, "cinder@slow") == "r1"


@pytest.mark.parametrize("is_used", [True, False])
def test_detached_backend_stays_reserved_only_with_volumes(database, is_used):
    apply(database, NVME)
    if is_used:
        add_volume(database, "nvme")

    apply_types.detach(database, HOST)

    assert is_reserved(database) == is_used
    assert bool(database.column("id", "driver_initiator_data")) == is_used
    assert bool(database.column("id", "volume_types")) == is_used
