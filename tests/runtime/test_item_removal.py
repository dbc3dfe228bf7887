"""Deleting list items from a manifest's text."""

import pytest

from moorage.runtime.manifests.item_removal import EditableText, Item


def items(*paths):
    return [Item(1, path) for path in paths]


@pytest.mark.parametrize(
    ("text", "paths", "expected"),
    [
        ("# é\na:\n- {b: é}\n-   c: 1\n    d: [2]\n\n# next\n- 3\n", ["a[1]"], "# é\na:\n- {b: é}\n\n# next\n- 3\n"),
        ("a:  # why\n  - 1\n  - 2\nb: 'x'", ["a[0]", "a[1]"], "a: []  # why\nb: 'x'"),
        ("a:\r\n- 1\r\n- 2\r\n", ["a[0]"], "a:\r\n- 2\r\n"),
        ("a:\n- 1\n- 2", ["a[1]"], "a:\n- 1\n"),
        ("a: [é, 2,  3, 4]\n", ["a[1]", "a[3]"], "a: [é, 3]\n"),
        ('{"a": [1, 2]}', ["a[0]", "a[1]"], '{"a": []}'),
        ("a:\n- b: [1]\n- b: [2, 3]\n", ["a[0]", "a[1].b[0]"], "a:\n- b: [3]\n"),
    ],
)
def test_only_the_items_are_deleted(text, paths, expected):
    assert EditableText(text).without(items(*paths)) == expected


def test_other_documents_stay():
    assert (
        EditableText("---\n---\na: [1]\n---\na: [1]\n").without([Item(2, "a[0]")]) == "---\n---\na: [1]\n---\na: []\n"
    )


@pytest.mark.parametrize(
    "text",
    ["a: &list\n- 1\n- 2\nb: *list\n", "a:\n- &item 1\n- 2\nb: *item\n", "items:\n- a: [1]\n", "a:\n-\n  1\n- 2"],
)
def test_edit_that_would_change_more_is_refused(text):
    assert EditableText(text).without(items("a[0]")) is None


def test_comment_belongs_to_the_item_beside_or_below_it():
    text = EditableText("a:\n- 1  # beside\n- '#2'\n# above\n- 3\n- b: 4\n  # inside\n  c: 5\n- 6\n")

    assert [text.has_comment(Item(1, f"a[{index}]")) for index in range(5)] == [True, False, True, True, False]
