"""Spelling suggestions."""

import pytest

from moorage.core.spelling import correction


@pytest.mark.parametrize("word", ["treeDn", "tree_dn", "treDN", "treeeDN", "traeDN", "rteeDN", "treeND", "treeD"])
def test_one_typing_error_is_corrected(word):
    assert correction(word, ["suffix", "treeDN"]) == "treeDN"


@pytest.mark.parametrize(
    ("word", "known"),
    [
        ("glanceEndpoint", ["keystoneEndpoint"]),
        ("CinderBackupBackend", ["CinderBackend"]),
        ("verticalAutoscaling", ["autoscaling"]),
        ("minAllowed", ["maxAllowed"]),
        ("group_filter", ["user_filter"]),
        ("SecretList", ["Secret"]),
        ("enable_v2_api", ["enable_v3_api"]),
        ("uid", ["id"]),
        ("groupz", ["group", "groups"]),
    ],
)
def test_another_name_is_not_suggested(word, known):
    assert correction(word, known) == ""
