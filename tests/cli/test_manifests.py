"""Reading manifest files, with errors that name the file, line and column."""

from pathlib import Path

import pytest

from moorage.core.errors import InputError
from moorage.runtime.manifests.files import read

OBJECT = "apiVersion: v1\nkind: Secret\nmetadata:\n  name: {}\n"


def test_documents_and_lists_are_read_in_order(tmp_path):
    (tmp_path / "a.yaml").write_text(OBJECT.format("one") + "---\n" + OBJECT.format("two"))
    (tmp_path / "b.json").write_text(
        '{"apiVersion": "v1", "kind": "List", "items": [{"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "three"}}]}'
    )
    (tmp_path / "note.txt").write_text("not a manifest")
    found = read([str(tmp_path)])
    assert [(m.key.name, m.document) for m in found] == [("one", 1), ("two", 2), ("three", 1)]


def test_timestamps_stay_strings(tmp_path):
    file = tmp_path / "a.yaml"
    file.write_text(OBJECT.format("x") + "when: 2026-01-01T00:00:00Z\n")
    assert read([str(file)])[0].object["when"] == "2026-01-01T00:00:00Z"


@pytest.mark.parametrize(
    ("text", "place"),
    [
        ("a: [1,\nb: 2\n", ":3:1"),
        ("a: 1\na: 2\n", ":2:1"),
        ("a: b: c\n", ":1:5"),
        ("\tx: 1\n", ":1:1"),
    ],
)
def test_unreadable_text_is_named_by_file_line_and_column(tmp_path, text, place):
    file = tmp_path / "bad.yaml"
    file.write_text(text)
    with pytest.raises(InputError) as caught:
        read([str(file)])
    assert f"{file}{place}" in str(caught.value)


def test_folder_that_vanishes_while_being_read_is_an_input_error(tmp_path, monkeypatch):
    """`moorage lint /` walks /proc, where folders disappear as processes exit."""

    def vanishing(_path):
        raise FileNotFoundError(2, "No such file or directory", "/proc/7224")

    monkeypatch.setattr(Path, "iterdir", vanishing)
    with pytest.raises(InputError, match="/proc/7224: no such file or directory"):
        read([str(tmp_path)])


def test_json_surrogate_pair_is_read_and_a_lone_surrogate_is_located(tmp_path):
    file, written = tmp_path / "a.json", '{"apiVersion":"v1","kind":"Secret","stringData":{"password":"%s"}}'
    file.write_text(written % r"\ud83d\ude00")
    assert read([str(file)])[0].object["stringData"] == {"password": "\N{GRINNING FACE}"}
    file.write_text(written % r"\ud83d")
    with pytest.raises(InputError, match=r"a\.json:1:64: "):
        read([str(file)])


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("- a\n", "is not an object"),
        ("kind: Secret\n", "apiVersion or kind is missing"),
        ("apiVersion: 1\nkind: a\n", "as text"),
    ],
)
def test_document_that_is_not_an_object_is_named_by_its_number(tmp_path, text, message):
    file = tmp_path / "bad.yaml"
    file.write_text(OBJECT.format("ok") + "---\n" + text)
    with pytest.raises(InputError, match="document 2") as caught:
        read([str(file)])
    assert message in str(caught.value)


def test_missing_file_empty_folder_and_binary_file_are_input_errors(tmp_path):
    with pytest.raises(InputError, match="no such file"):
        read([str(tmp_path / "none.yaml")])
    with pytest.raises(InputError, match=r"contains no \*.yaml"):
        read([str(tmp_path)])
    (tmp_path / "x.yaml").write_bytes(b"\xff\xfe\x00")
    with pytest.raises(InputError, match="not UTF-8"):
        read([str(tmp_path / "x.yaml")])
