"""Which backups fit which volumes. tests/e2e/cinder/test_guards.py runs the check in a real Cinder."""

import io
import json
import sys
from types import SimpleNamespace

import pytest

from moorage.cinder.scripts.patches import restore_checks
from moorage.cinder.scripts.patches.backup_refusals import Refusal
from moorage.cinder.scripts.patches.size_guards import GIB, QCOW2_MAGIC

LUKS = b"LUKS".ljust(32, b"\0")
FIXED_KEY = "fixed"


def qcow2(gib=1):
    return QCOW2_MAGIC + bytes(20) + (gib * GIB).to_bytes(8)


class Refused(Exception):
    pass


class VolumeNotFound(Exception):
    pass


class Volume(io.BytesIO):
    """A volume's record, which is also its open file. A volume with a `format` is on NFS, and "" records none."""

    def __init__(self, data=bytes(32), *, size=1, type_id="plain", key=None, format=None):
        super().__init__(data)
        self.size = size
        self.volume_type_id = type_id
        self.encryption_key_id = key
        self.provider_location = None if format is None else "server:/export"
        self.admin_metadata = {"format": format} if format else {}
        if format is None:
            self.rbd_image = self


def on_ceph(data=LUKS, **fields):
    return Volume(data, **{"type_id": "secret", "key": "own"} | fields)


def on_nfs(data=None, **fields):
    """The NFS driver records the format raw even for an encrypted volume."""
    return on_ceph(data or qcow2(), format="raw", **fields)


@pytest.fixture
def refusal(monkeypatch):
    volumes = {}
    withdrawn = []

    def get_by_id(_context, id):
        if id not in volumes:
            raise VolumeNotFound
        return volumes[id]

    def refuse(_context, _volume_id, reason, evidence):
        raise Refused(reason, evidence)

    monkeypatch.setitem(sys.modules, "cinder.context", SimpleNamespace(get_admin_context=lambda: None))
    monkeypatch.setitem(sys.modules, "cinder.objects", SimpleNamespace(Volume=SimpleNamespace(get_by_id=get_by_id)))
    monkeypatch.setitem(sys.modules, "cinder.exception", SimpleNamespace(VolumeNotFound=VolumeNotFound))
    monkeypatch.setattr(restore_checks, "refuse_restore", refuse)
    monkeypatch.setattr(restore_checks, "withdraw_refusals", withdrawn.append)

    def of(source, destination, *, is_deleted=False, has_metadata=True, has_key_copy=True):
        withdrawn.clear()
        volumes.update({"destination": destination} | ({} if is_deleted else {"source": source}))
        key = source.encryption_key_id if has_key_copy else None
        backup = SimpleNamespace(id="backup", volume_id="source", size=source.size, encryption_key_id=key)

        record = {name: getattr(source, name) for name in ("volume_type_id", "encryption_key_id", "provider_location")}
        target = SimpleNamespace(
            volume_metadata=lambda _: json.dumps({"volume-base-metadata": record}) if has_metadata else None,
            first_bytes=lambda _, count: source.getvalue()[:count],
        )

        try:
            restore_checks.check_restore(target, SimpleNamespace(context=None), backup, "destination", destination)
        except Refused as refused:
            reason, evidence = refused.args
            assert evidence.endswith(f"type {source.volume_type_id}") if has_metadata else not evidence
            assert withdrawn == []
            return reason

        assert destination.tell() == 0
        assert withdrawn == ["destination"]
        return None

    return of


CASES = {
    "plain": (Volume(), Volume(type_id="other", size=2, format="raw"), None),
    "encrypted": (on_ceph(), on_ceph(key="other", size=2), None),
    "encrypted file": (on_nfs(), on_nfs(), None),
    "plain into encrypted": (Volume(), on_ceph(), Refusal.ADDS_ENCRYPTION),
    "encrypted into plain": (on_ceph(), Volume(), Refusal.OTHER_TYPE),
    "other encrypted type": (on_ceph(), on_ceph(type_id="other"), Refusal.OTHER_TYPE),
    "NFS to Ceph": (on_nfs(), on_ceph(), Refusal.OTHER_FORMAT),
    "Ceph to NFS": (on_ceph(), on_nfs(), Refusal.OTHER_FORMAT),
    "larger file": (on_nfs(), on_nfs(size=2), Refusal.OTHER_SIZE),
    "repair of a qcow2 image on Ceph": (on_ceph(qcow2()), on_nfs(), None),
    "repair of a LUKS file on NFS": (on_nfs(), on_nfs(LUKS), None),
    "guest's header on Ceph": (Volume(qcow2()), Volume(qcow2()), None),
    "guest's header on NFS": (Volume(qcow2(), format="raw"), Volume(qcow2(), format="raw"), None),
    "plain qcow2": (Volume(qcow2(), format="qcow2"), Volume(format="qcow2"), None),
    "plain qcow2 into raw": (Volume(qcow2(), format="qcow2"), Volume(), Refusal.OTHER_FORMAT),
    "qcow2 without records": (Volume(qcow2(), format=""), Volume(qcow2(), format=""), None),
    "raw without records": (Volume(format=""), Volume(format=""), None),
    "raw into qcow2 without a record": (Volume(), Volume(qcow2(), format=""), Refusal.OTHER_FORMAT),
}


@pytest.mark.parametrize("name", CASES)
def test_backup_must_fit_its_destination(refusal, name):
    source, destination, expected = CASES[name]

    assert refusal(source, destination) is expected


@pytest.mark.parametrize(("virtual_gib", "expected"), [(2, Refusal.OTHER_FORMAT), (1, None)])
def test_header_of_a_deleted_file_counts_only_with_its_size(refusal, virtual_gib, expected):
    source = Volume(qcow2(virtual_gib), size=2, format="raw")

    assert refusal(source, Volume(size=2), is_deleted=True) is expected


@pytest.mark.parametrize(
    ("source", "destination", "expected"),
    [
        (Volume(), Volume(), None),
        (on_ceph(), on_ceph(key="other"), Refusal.KEY_UNKNOWN),
        (on_ceph(key=FIXED_KEY), on_ceph(key=FIXED_KEY), None),
    ],
)
def test_backup_without_metadata_needs_no_other_key(refusal, source, destination, expected):
    assert refusal(source, destination, has_metadata=False) is expected


def test_early_backup_names_its_key_only_in_its_metadata(refusal):
    assert refusal(on_ceph(), Volume(), has_key_copy=False) is Refusal.OTHER_TYPE


def test_message_ids_are_distinct_and_fit_cinders_column():
    ids = {item.detail[0] for item in Refusal}

    assert len(ids) == len(Refusal)
    assert max(map(len, ids)) <= 10
