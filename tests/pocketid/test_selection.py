"""Selecting an object's instance by labels and `allowedNamespaces`, and recognizing instances of the same server."""

from collections.abc import Sequence
from typing import Any

import pytest

from moorage.core.meta import Key
from moorage.pocketid.migrations import namespaces_to_record
from moorage.pocketid.tenancy.selection import (
    NotSelected,
    Selected,
    applies_to,
    bound_instance,
    home_instance,
    is_ready,
    same_server,
    select,
)
from moorage.pocketid.types.references import BoundInstance, LabelSelector

PROD = LabelSelector(match_labels={"env": "prod"})


def instance(name: str, labels: dict[str, str] | None = None, allowed: Sequence[str] | None = ("*",)) -> dict[str, Any]:
    """Build an instance in namespace `id`."""
    spec = {} if allowed is None else {"allowedNamespaces": allowed}
    return {"metadata": {"namespace": "id", "name": name, **({"labels": labels} if labels else {})}, "spec": spec}


MAIN, TEST = instance("main", {"env": "prod"}), instance("test", {"env": "test"})


def chosen(selector: LabelSelector | None, instances: list[Any], namespace: str = "apps") -> str:
    """Return the selected instance's name, or the reason why there is none."""
    found = select(selector, namespace, instances)
    return found.why if isinstance(found, NotSelected) else found.key.name


@pytest.mark.parametrize(
    ("selector", "instances"),
    [
        (None, [MAIN]),
        (LabelSelector(), [MAIN]),
        (PROD, [TEST, MAIN]),
        (
            LabelSelector.model_validate(
                {"matchExpressions": [{"key": "env", "operator": "NotIn", "values": ["test"]}]}
            ),
            [TEST, MAIN],
        ),
        (
            LabelSelector.model_validate({"matchExpressions": [{"key": "env", "operator": "Exists"}]}),
            [MAIN, instance("bare")],
        ),
        (
            LabelSelector.model_validate({"matchExpressions": [{"key": "old", "operator": "DoesNotExist"}]}),
            [MAIN, instance("x", {"old": ""})],
        ),
    ],
)
def test_single_matching_instance_is_selected(selector: LabelSelector | None, instances: list[Any]) -> None:
    assert chosen(selector, instances) == "main"


def test_no_instances_suggests_creating_one() -> None:
    assert chosen(None, []) == "there is no PocketIDInstance in any namespace; create one"


def test_no_match_lists_instances_and_their_labels() -> None:
    """Users often forget to label their instance."""
    assert chosen(PROD, [TEST, instance("bare")]) == (
        "instanceSelector env=prod matches no PocketIDInstance; there are: id/bare (no labels), id/test (env=test)"
    )


def test_multiple_matches_are_listed_in_a_stable_order() -> None:
    fields = {chosen(None, found) for found in ([MAIN, TEST], [TEST, MAIN])}
    assert fields == {
        "the object has no instanceSelector, so it matches 2 PocketIDInstances, but exactly one is required:"
        " id/main (env=prod), id/test (env=test); select one by its labels"
    }


def test_long_instance_list_is_truncated() -> None:
    assert chosen(PROD, [instance(f"i{n}") for n in range(12)]).endswith("id/i5 (no labels), and 4 more")


@pytest.mark.parametrize(
    ("allowed", "namespace", "admitted"),
    [
        (None, "apps", False),
        (None, "id", True),
        (["*"], "apps", True),
        ([], "apps", False),
        ([], "id", True),
        (["apps"], "apps", True),
        (["other"], "apps", False),
    ],
)
def test_instance_allows_its_own_and_listed_namespaces(
    allowed: list[str] | None, namespace: str, admitted: bool
) -> None:
    found = chosen(None, [instance("main", allowed=allowed)], namespace)
    assert (found == "main") is admitted
    if not admitted:
        assert "spec.allowedNamespaces: [apps" in found


def test_instance_that_disallows_the_namespace_is_ignored() -> None:
    """Two teams can each have an instance without needing selectors."""
    assert chosen(None, [instance("main"), instance("theirs", allowed=["team"])]) == "main"


BOUND = BoundInstance(namespace="id", name="test", url="https://test.example.org")


def test_changed_selection_returns_the_previous_instance() -> None:
    assert select(PROD, "apps", [MAIN, TEST], BOUND) == Selected(MAIN, BOUND)
    assert select(None, "apps", [TEST], BOUND) == Selected(TEST)


def test_bound_instance_is_found_without_the_selector() -> None:
    """Deletion must reach the server that has the object."""
    assert bound_instance(BOUND, [MAIN, TEST]) == TEST
    assert bound_instance(BOUND, [MAIN]) is None
    assert bound_instance(None, [MAIN]) is None


def test_selection_has_the_instances_key() -> None:
    found = select(None, "apps", [MAIN])
    assert isinstance(found, Selected)
    assert found.key == Key("id", "main")


RANDOM_ID = "6f1c1c1e-7c3f-4a0d-9d0c-3f2b7f6a9b10"


@pytest.mark.parametrize(
    ("one", "other", "id", "same"),
    [
        ({"url": "https://id.example.org"}, {"url": "https://ID.example.org/"}, "app", True),
        ({"url": "http://id.svc", "app": "https://id.example.org"}, {"url": "https://id.example.org"}, "app", True),
        ({"url": "http://127.0.0.1:1"}, {"url": "http://localhost:1"}, "app", False),
        ({"url": "http://127.0.0.1:1"}, {"url": "http://localhost:1"}, RANDOM_ID, True),
        (
            {"url": "http://a.svc", "app": "https://a.example.org"},
            {"url": "http://b.svc", "app": "https://b.example.org"},
            RANDOM_ID,
            False,
        ),
    ],
)
def test_same_server_is_detected_by_url_issuer_or_random_id(
    one: dict[str, str], other: dict[str, str], id: str, same: bool
) -> None:
    """A restored copy of a server has the same IDs, but a different issuer."""
    pair = []
    for name, fields in (("a", one), ("b", other)):
        obj = instance(name)
        obj["spec"] = {"external": {"url": fields["url"]}, **({"appUrl": fields["app"]} if "app" in fields else {})}
        pair.append(obj)
    assert same_server(*pair, id) is same


def test_untrusted_instance_cannot_claim_to_be_the_same_server() -> None:
    """Any user who can create an instance can run their own server and declare any issuer."""
    ours, evil = instance("main"), instance("own")
    ours["spec"] = {"external": {"url": "https://id.example.org"}, "appUrl": "https://id.example.org"}
    evil["spec"] = {"external": {"url": "http://mine.evil.svc"}, "appUrl": "https://id.example.org"}
    assert same_server(ours, evil, "grafana")
    evil["metadata"]["namespace"] = "evil"
    assert not same_server(ours, evil, "grafana")
    assert not same_server(ours, evil, RANDOM_ID), "client ids are no secrets, and a server of one's own may give any"
    ours["spec"]["adminNamespaces"] = ["evil"]
    assert same_server(ours, evil, "grafana")
    assert same_server(ours, evil, RANDOM_ID)


def test_instance_is_not_ready_after_its_url_changes() -> None:
    obj = instance("own")
    obj["spec"] = {"external": {"url": "https://id.example.org"}}
    ready = {
        "type": "Ready",
        "status": "True",
        "reason": "Ready",
        "message": "",
        "lastTransitionTime": "2026-01-01T00:00:00Z",
    }
    obj["status"] = {"url": "http://mine.evil.svc", "conditions": [ready]}
    assert not is_ready(obj)
    obj["status"]["url"] = "https://id.example.org/"
    assert is_ready(obj)


@pytest.mark.parametrize(("bound", "is_allowed"), [(BOUND, True), (None, False)])
def test_instance_that_has_recorded_nothing_yet_allows_only_its_dependents(bound, is_allowed):
    unrecorded = instance("test", allowed=None) | {"status": {"url": BOUND.url}}
    status = {"instance": bound.to_wire()} if bound else {}
    resource = {"metadata": {"namespace": "apps"}, "spec": {}, "status": status}

    assert isinstance(select(None, "apps", [unrecorded], bound), Selected) is is_allowed
    assert applies_to(resource, unrecorded) is is_allowed
    assert (home_instance(resource, [unrecorded]) is not None) is is_allowed


def test_declared_namespaces_are_not_recorded():
    unrecorded = instance("test") | {"spec": {"adminNamespaces": ["ops"]}, "status": {"url": BOUND.url}}
    assert namespaces_to_record(unrecorded, lambda: ["id", "ops", "apps"]) == ["apps"]
