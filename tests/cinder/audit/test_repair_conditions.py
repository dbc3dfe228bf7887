"""A repair has commands only if the facts prove it safe. Each case starts from a safe one, and changes one fact.

tests/e2e/cinder/test_repairs.py runs the commands on a real Cinder.
"""

import json
import shlex
from datetime import UTC, datetime, timedelta

import pytest

from moorage.cinder.audit.facts import Presence, facts_of, was_interrupted
from moorage.cinder.audit.images import Image, Storage, Store
from moorage.cinder.audit.repairs import images as image_repairs
from moorage.cinder.audit.repairs.moves import cancel_move, delete_leftover
from moorage.cinder.audit.repairs.volumes import repair_volume
from moorage.cinder.audit.snapshot import Pool, Service, Snapshot
from moorage.cinder.audit.volume import Volume

NOW = datetime.now(UTC)
A = Store(("cinder@a",), is_ceph=True, fsid="first", pool="a")
B = Store(("cinder@b",), is_ceph=True, fsid="first", pool="b")
OTHER_CLUSTER = B._replace(fsid="second")
UNLOCATED = A._replace(fsid="")
EXPORT = Store(("cinder@nfs",), is_ceph=False)


def volume(status, id="v", on="a", **more):
    return Volume(id, status, f"cinder@{on}#{on}" if on else "", NOW - timedelta(hours=2), size=1, **more)


def image(id="v", store=A, **more):
    return Image(store, f"volume-{id}", 1, id, is_exact=True)._replace(**more)


def cloud(*items, restarted="abn", changed=(), unlisted="", unsupported=(), asked=True, **more):
    """`items` are volumes and images. The services in `restarted` started after every operation began."""
    volumes = {item.id: item for item in items if isinstance(item, Volume)}
    images = [item for item in items if isinstance(item, Image)]
    stores = {store.backends[0]: store for store in (A, B, EXPORT, *(item.store for item in images))}
    stores.pop(unlisted, None)

    services = [
        Service("cinder-volume", f"cinder@{name}", True, started_at=NOW if name[0] in restarted else None)
        for name in ("a", "b", "nfs")
    ]
    storage = Storage(volumes, changed, stores, unsupported, images) if asked else None
    snapshot = Snapshot(NOW, services=services, pools=[Pool("cinder@a#a", {})], storage=storage, **more)
    return snapshot, items[0]


def effects(repair):
    """Summarize the commands that change something, in their order. Advice alone gives an empty list."""
    found = []
    for command in repair.commands:
        words = shlex.split(command)
        if words[:3] == ["rbd", "trash", "mv"]:
            found.append(f"trash {words[-1]}")
        elif "curl" in words:
            found.append((words[-1].split("/")[-2], json.loads(words[-2])))
        elif not command.startswith("("):
            found.append(command)

    assert repair.advice
    assert bool(repair.id) == bool(found)
    return found


ADVICE = []
DELETE = "openstack volume delete --force v"
UNSUPPORTED = {"unlisted": "cinder@a", "unsupported": ["cinder@a"]}
FAILED_DELETION = volume("error_deleting")
VOLUMES = {
    # An operation that overwrites no data is reset, if the image is whole and nothing still works on it.
    **{
        f"{status}, and stopped": (
            cloud(volume(status), image(), assumes_stopped=True),
            ["openstack volume set --state available v"],
        )
        for status in ("error_extending", "extending", "uploading", "backing-up")
    },
    "a failed extension needs no restart": (
        cloud(volume("error_extending"), image(), restarted=""),
        ["openstack volume set --state available v"],
    ),
    "an attached volume stays in use": (
        cloud(volume("extending", is_attached=True), image(watchers=1)),
        ["openstack volume set --state in-use v"],
    ),
    "a driver without a listing": (
        cloud(volume("extending"), **UNSUPPORTED),
        ["openstack volume set --state available v"],
    ),
    "an extension that may still run": (cloud(volume("extending"), image(), restarted=""), ADVICE),
    "an extension whose image is open": (cloud(volume("extending"), image(watchers=1)), ADVICE),
    "an extension without an image": (cloud(volume("extending")), ADVICE),
    "an extension whose image is too small": (cloud(volume("extending"), image(bytes=5)), ADVICE),
    "an extension that changes meanwhile": (cloud(volume("extending"), image(), changed=["v"]), ADVICE),
    # A deletion is finished through the trash, if nothing else uses the image or the key.
    "a failed deletion": (cloud(FAILED_DELETION, image()), ["trash a/volume-v", DELETE]),
    "an interrupted deletion": (cloud(volume("deleting"), image()), ["trash a/volume-v", DELETE]),
    "a deletion that has removed the image": (cloud(FAILED_DELETION), [DELETE]),
    "a deletion that may still run": (cloud(volume("deleting"), image(), restarted=""), ADVICE),
    "a deletion whose storage was not asked": (cloud(FAILED_DELETION, asked=False), ADVICE),
    "a deletion whose storage was not listed": (cloud(FAILED_DELETION, unlisted="cinder@a"), ADVICE),
    "a deletion whose storage has no listing": (cloud(FAILED_DELETION, **UNSUPPORTED), ADVICE),
    "a deletion of an attached volume": (cloud(volume("error_deleting", is_attached=True), image()), ADVICE),
    "a deletion in a group": (cloud(volume("error_deleting", is_in_group=True), image()), ADVICE),
    "a deletion of a shared key": (
        cloud(volume("error_deleting", key_id="k"), volume("available", "w", key_id="k"), image()),
        ADVICE,
    ),
    "a deletion of a shared image": (cloud(FAILED_DELETION, volume("available", "w", name_id="v"), image()), ADVICE),
    "a deletion on an export, which has no trash": (
        cloud(volume("error_deleting", on="nfs"), image(store=EXPORT._replace(fsid="first"))),
        ADVICE,
    ),
    "a deletion in an unknown cluster": (cloud(FAILED_DELETION, image(store=UNLOCATED)), ADVICE),
    **{
        f"a deletion of an image with {users}": (cloud(FAILED_DELETION, image(**{users: 1})), ADVICE)
        for users in ("watchers", "clones", "snapshots")
    },
    # A volume is deleted as empty only if no image may have its data.
    **{
        f"{status}, without an image": (cloud(volume(status)), [DELETE])
        for status in ("error", "creating", "downloading")
    },
    "an error, with an image": (cloud(volume("error"), image()), ADVICE),
    "an error, with a copy elsewhere": (cloud(volume("error"), image(store=B)), ADVICE),
    "an error, with a key": (cloud(volume("error", key_id="k")), ADVICE),
    "a creation, with a key that never had data": (cloud(volume("creating", key_id="k")), [DELETE]),
    "a creation that may still run": (cloud(volume("creating"), restarted=""), ADVICE),
    "an error whose storage was not listed": (cloud(volume("error"), unlisted="cinder@a"), ADVICE),
    "a creation that was refused": (cloud(volume("error", on=""), asked=False), [DELETE]),
    "a creation that was never placed": (cloud(volume("creating", on=""), asked=False), [DELETE]),
    "a volume that lost its backend": (cloud(volume("available", on=""), asked=False), ADVICE),
    "a volume that lost its backend, and has no image": (cloud(volume("available", on="")), [DELETE]),
    "a volume that lost its backend, and has an image": (cloud(volume("error", on=""), image()), ADVICE),
}


@pytest.mark.parametrize(("given", "expected"), VOLUMES.values(), ids=VOLUMES)
def test_repair_of_a_volume(given, expected):
    assert effects(repair_volume(*given)) == expected


@pytest.mark.parametrize(
    ("status", "where_to_look"),
    [
        ("error_restoring", "cinder-backup"),
        ("restoring-backup", "cinder-backup"),
        ("reserved", "attachment list"),
        ("attaching", "Nova"),
        ("detaching", "Nova"),
        ("error_managing", "volume service's log"),
    ],
)
def test_state_that_others_must_judge_gets_only_advice(status, where_to_look):
    repair = repair_volume(*cloud(volume(status), image(), assumes_stopped=True))

    assert effects(repair) == ADVICE
    assert where_to_look in repair.advice


def moving(status="available", migration="migrating", **more):
    return volume(status, migration_status=migration, **more)


def target(on="b", **more):
    return volume("available", "t", on, migration_status="target:v", **more)


RESET = ("v", {"os-reset_status": {"status": "available", "migration_status": "none"}})
DISCARD = ("v", {"os-migrate_volume_completion": {"new_volume": "t", "error": True}})
COPY = image(store=B)
MOVES = {
    **{f"{status}": (cloud(moving(status), image()), [RESET]) for status in ("available", "retyping", "maintenance")},
    "a volume in another state": (cloud(moving("extending"), image()), ADVICE),
    "an attached volume": (cloud(moving(is_attached=True), image()), ADVICE),
    "a swap of the records": (cloud(moving(migration="completing"), image()), ADVICE),
    "a move that may still run": (cloud(moving(), image(), restarted="b"), ADVICE),
    "a source that is open": (cloud(moving(), image(watchers=1)), ADVICE),
    "a source that is gone": (cloud(moving(), COPY), ADVICE),
    # Ceph copies within one cluster, under the image's own name. Any other copy may be the newer one.
    "a partial copy by Ceph": (cloud(moving(), image(), COPY), ["trash b/volume-v", RESET]),
    "a copy on another cluster": (cloud(moving(), image(), image(store=OTHER_CLUSTER)), ADVICE),
    "a copy under the volume's former name": (cloud(moving(name_id="n"), image("n"), COPY), ADVICE),
    "two copies": (cloud(moving(), image(), COPY, image(store=A._replace(backends=("cinder@c",)))), ADVICE),
    "a copy from before this move": (cloud(moving(migration="starting"), image(), COPY), ADVICE),
    "a copy beside a target record": (cloud(moving(), image(), COPY, target()), ADVICE),
    "a copy that is open": (cloud(moving(), image(), image(store=B, watchers=1)), ADVICE),
    "a deleted copy": (cloud(moving(), image(), image(store=B, name="volume-v.deleted")), [RESET]),
    "someone else's copy": (cloud(moving(), image(), image(store=B, name="volume-v.mine", is_exact=False)), [RESET]),
    "a target record": (cloud(moving(), image(), target(), image("t", B)), ["trash b/volume-t", DISCARD, RESET]),
    "two target records": (
        cloud(moving(), image(), target(), target()._replace(id="u")),
        [DISCARD, ("v", {"os-migrate_volume_completion": {"new_volume": "u", "error": True}}), RESET],
    ),
    "a target record without an image": (cloud(moving(), image(), target()), [DISCARD, RESET]),
    "a target record on an export": (cloud(moving(), image(), target("nfs"), image("t", EXPORT)), [DISCARD, RESET]),
    "a target whose storage was not listed": (cloud(moving(), image(), target(), unlisted="cinder@b"), ADVICE),
    "a target that is attached": (cloud(moving(), image(), target(is_attached=True)), ADVICE),
    "a target that names the source's image": (cloud(moving(), image(), target("a", name_id="v")), ADVICE),
    "a target that is still written": (cloud(moving(), image(), target(), image("t", B, watchers=1)), ADVICE),
    "the source record of an earlier move": (
        cloud(moving(), image(), volume("deleting", "t", "b", moved_id="v")),
        [RESET],
    ),
}


@pytest.mark.parametrize(("given", "expected"), MOVES.values(), ids=MOVES)
def test_cancellation_of_a_move(given, expected):
    assert effects(cancel_move(*given)) == expected


@pytest.mark.parametrize("status", ["available", "retyping"])
def test_only_a_retype_warns_of_its_reserved_quota(status):
    advice = cancel_move(*cloud(moving(status), image())).advice

    assert image().place in advice
    assert ("quota" in advice) == (status == "retyping")


def test_unchecked_storage_is_the_first_obstacle_named():
    assert "--compare-storage" in cancel_move(*cloud(moving(is_attached=True), asked=False)).advice
    assert delete_leftover(*cloud(target(), asked=False)).advice.startswith("Do not delete")


OWNER = (volume("available"), image())
SOURCE = volume("deleting", "t", "b", migration_status="deleting", moved_id="v")
UNLOCK = ("t", {"os-reset_status": {"migration_status": "none"}})
DELETE_RECORD = "openstack volume delete --force t"
LEFTOVERS = {
    "a target": (cloud(target(), image("t", B), *OWNER), ["trash b/volume-t", UNLOCK, DELETE_RECORD]),
    "a source": (cloud(SOURCE, image("t", B), *OWNER, restarted=""), ["trash b/volume-t", DELETE_RECORD]),
    "a target of a deleted volume": (cloud(target(), assumes_stopped=True), [UNLOCK, DELETE_RECORD]),
    "a target of a deleted volume, which may still be written": (cloud(target()), ADVICE),
    "a target that the source's service may still write": (cloud(target(), *OWNER, restarted="b"), ADVICE),
    "storage that was not asked": (cloud(SOURCE, asked=False), ADVICE),
    "storage that was not listed": (cloud(SOURCE, *OWNER, unlisted="cinder@b"), ADVICE),
    "a volume that is still moving": (cloud(SOURCE, moving(), image()), ADVICE),
    "a volume that has failed": (cloud(SOURCE, volume("error"), image()), ADVICE),
    "a volume without its image": (cloud(SOURCE, image("t", B), volume("available")), ADVICE),
}


@pytest.mark.parametrize(("given", "expected"), LEFTOVERS.values(), ids=LEFTOVERS)
def test_deletion_of_a_leftover_record(given, expected):
    assert effects(delete_leftover(*given)) == expected


def deleted(id="v", store=A, **more):
    return image(id, store, name=f"volume-{id}.deleted", **more)


AVAILABLE = volume("available")
MISSING = {
    "marked as deleted": (cloud(AVAILABLE, deleted()), ["rbd rename a/volume-v.deleted a/volume-v"], "name back"),
    "marked as deleted in an unknown cluster": (cloud(AVAILABLE, deleted(store=UNLOCATED)), ADVICE, "Ceph cluster"),
    "marked as deleted on another backend": (cloud(AVAILABLE, deleted(store=B)), ADVICE, "Keep volume-v.deleted"),
    "a former image marked as deleted": (cloud(volume("available", name_id="n"), deleted()), ADVICE, "Keep"),
    "renamed by hand": (cloud(AVAILABLE, image(name="volume-v.old", is_exact=False)), ADVICE, "Keep volume-v.old"),
    "two candidates": (cloud(AVAILABLE, deleted(), COPY), ADVICE, "Keep"),
    "nowhere": (cloud(AVAILABLE), ADVICE, "trash"),
}


@pytest.mark.parametrize(("given", "expected", "hint"), MISSING.values(), ids=MISSING)
def test_search_for_a_missing_image(given, expected, hint):
    repair = image_repairs.find_image(given[0], facts_of(*given))

    assert effects(repair) == expected
    assert hint in repair.advice


@pytest.mark.parametrize("copies", [[], [COPY]])
def test_volume_without_its_image_is_told_which_copies_to_keep(copies):
    advice = repair_volume(*cloud(volume("extending"), *copies)).advice

    assert ("Keep" in advice, COPY.place in advice) == (bool(copies), bool(copies))


@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ("available", ["openstack volume set --size 3 v"]),
        ("in-use", ["openstack --os-volume-api-version=3.42 volume set --size 3 v"]),
        ("backing-up", ADVICE),
    ],
)
def test_size_of_a_larger_image_is_recorded(status, expected):
    assert effects(image_repairs.record_size(*cloud(volume(status)), image(gib=3))) == expected


@pytest.mark.parametrize(("store", "expected"), [(A, ["rbd resize --size 1G a/volume-v"]), (UNLOCATED, ADVICE)])
def test_smaller_image_is_grown(store, expected):
    assert effects(image_repairs.grow_image(AVAILABLE, image(store=store, bytes=5))) == expected


def test_smaller_file_is_grown_by_an_extension():
    repair = image_repairs.grow_image(AVAILABLE, image(store=EXPORT, bytes=5))

    assert effects(repair) == ADVICE
    assert "extend" in repair.advice


@pytest.mark.parametrize(("clones", "expected"), [(0, ["trash a/volume-v.deleted"]), (1, ADVICE)])
def test_image_of_a_deleted_volume_is_trashed_once_it_has_no_clones(clones, expected):
    assert effects(image_repairs.trash_deleted(deleted(clones=clones))) == expected


REMOVALS = {
    "of a deleted volume": (cloud(volume("available", "other")), image(), ["rbd trash rm a/7"]),
    "of a volume that exists": (cloud(AVAILABLE), image(), ADVICE),
    "of someone else's image": (cloud(AVAILABLE), image(name="mine", is_exact=False), ADVICE),
    "in an unknown cluster": (cloud(volume("available", "other")), image(store=UNLOCATED), ADVICE),
}


@pytest.mark.parametrize(("given", "half_removed", "expected"), REMOVALS.values(), ids=REMOVALS)
def test_interrupted_removal(given, half_removed, expected):
    assert effects(image_repairs.finish_removal(given[0].storage, half_removed._replace(trash_id="7"))) == expected


def adoption(place):
    return [
        "openstack --os-project-id PROJECT_ID --os-volume-api-version=3.16 volume create --type TYPE --non-bootable"
        f" '{place}=cinder@a#a' --remote-source=source-name=volume-x"
    ]


RENAMED = image(name="volume-v.old", is_exact=False)
UNUSED = {
    "named as Cinder names it": (image("x"), [], [], adoption("--host"), "adopt"),
    "in use": (image("x", watchers=1), [], [], ADVICE, "in use"),
    "a stranger's": (image(name="mine", is_exact=False), [], [], ADVICE, "another user"),
    "a copy of a volume": (RENAMED, [AVAILABLE], [image()], ADVICE, "compare"),
    "a copy that is open": (RENAMED._replace(watchers=1), [AVAILABLE], [image()], ADVICE, "client"),
    "the only copy of a volume": (RENAMED, [AVAILABLE], [], ADVICE, "Keep it"),
    "a backup of a volume": (RENAMED._replace(name="volume-v.backup.base"), [AVAILABLE], [image()], ADVICE, "a backup"),
}


@pytest.mark.parametrize(("unused", "namesakes", "others", "expected", "hint"), UNUSED.values(), ids=UNUSED)
def test_image_that_no_volume_uses(unused, namesakes, others, expected, hint):
    snapshot, _ = cloud(AVAILABLE, unused, *others)

    repair = image_repairs.identify_image(snapshot, unused, namesakes)

    assert effects(repair) == expected
    assert hint in repair.advice
    assert list(repair.placeholders) == (["PROJECT_ID", "TYPE"] if expected else [])


def test_image_is_adopted_into_its_cluster():
    snapshot, _ = cloud(AVAILABLE)
    snapshot.services = [Service("cinder-volume", "node@a", True, cluster="cinder@a")]

    assert effects(image_repairs.identify_image(snapshot, image("x"), [])) == adoption("--cluster")


def test_uncertain_operation_names_the_command_that_assumes_its_end():
    advice = repair_volume(*cloud(volume("deleting"), image(), restarted="")).advice

    assert "`moorage cinder explain-volume v --compare-storage --assume-stopped`" in advice


PRESENCE = {
    "its image": (cloud(AVAILABLE, image()), Presence.PRESENT),
    "only a copy elsewhere": (cloud(AVAILABLE, COPY), Presence.MISSING),
    "a backend that is down": (cloud(AVAILABLE, unlisted="cinder@a"), Presence.NOT_LISTED),
    "a driver without a listing": (cloud(AVAILABLE, **UNSUPPORTED), Presence.UNSUPPORTED),
    "a change during the listing": (cloud(AVAILABLE, image(), changed=["v"]), Presence.CHANGING),
    "a change before the listing": ((cloud(AVAILABLE, image())[0], volume("extending")), Presence.CHANGING),
}


@pytest.mark.parametrize(("given", "expected"), PRESENCE.values(), ids=PRESENCE)
def test_presence_of_a_volume_with(given, expected):
    assert facts_of(*given).presence is expected


@pytest.mark.parametrize(
    ("status", "starts", "expected"),
    [
        ("extending", [1], True),
        ("extending", [0], False),
        ("extending", [1, -1], False),
        ("extending", [], False),
        ("backing-up", [1], False),
    ],
)
def test_operation_was_interrupted_only_if_every_service_that_could_run_it_has_restarted(status, starts, expected):
    """`starts` are in seconds after the operation began."""
    stuck = volume(status)
    times = (stuck.updated_at + timedelta(seconds=start) for start in starts)
    services = [Service("cinder-volume", "cinder@a", True, started_at=time) for time in times]

    assert was_interrupted(Snapshot(NOW, services=services), stuck) is expected


STORES = {
    "two pools": (A, B, False),
    "a pool and an export": (A, EXPORT, False),
    "two exports, which may be two addresses of one": (EXPORT, EXPORT._replace(backends=("cinder@other",)), True),
    "a pool and one in an unknown cluster": (B, UNLOCATED, True),
    "a pool and a backend that was not listed": (A, None, True),
}


@pytest.mark.parametrize(("first", "second", "expected"), STORES.values(), ids=STORES)
def test_records_with_one_image_name_may_share_the_image_on(first, second, expected):
    records = [volume("available", "v", "x"), volume("available", "w", "y", name_id="v")]
    stores = {backend: store for backend, store in (("cinder@x", first), ("cinder@y", second)) if store}
    snapshot = Snapshot(NOW, storage=Storage({item.id: item for item in records}, (), stores, (), []))

    assert [bool(facts_of(snapshot, item).sharing_image) for item in records] == [expected, expected]
