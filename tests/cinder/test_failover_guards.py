"""The rules by which services repeat a transaction and ignore a repeated request."""

import sys
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from moorage.cinder.scripts.patches import database_guards
from moorage.cinder.scripts.patches.broker_guards import create_once
from moorage.cinder.scripts.patches.service_guards import start_and_report

CONTEXT = SimpleNamespace()


@pytest.fixture(autouse=True)
def no_pause(monkeypatch):
    monkeypatch.setattr(database_guards, "PAUSE", 0)


def interrupted(name, *, times=1, at_commit=False):
    """A guarded function that consumes its values, and returns its arguments once its connection holds."""
    failures = [ConnectionError()] * times

    def function(_context, values, **options):
        received = {**values, **options}
        values.clear()
        if at_commit:
            database_guards.count_commit(None)
        if failures:
            raise failures.pop()
        return received

    return database_guards.retrying(name, function, ConnectionError)


def test_a_rolled_back_transaction_is_repeated_with_its_values():
    assert interrupted("quota_reserve", times=3)(CONTEXT, {"size": 1}) == {"size": 1}


@pytest.mark.parametrize(
    ("arguments", "is_lost"), [((1290, "read-only"), True), ((1062, "duplicate"), False), ((), False)]
)
def test_only_a_read_only_server_counts_as_a_lost_connection(arguments, is_lost):
    context = SimpleNamespace(original_exception=OSError(*arguments), is_disconnect=False)
    database_guards.mark_read_only_as_lost(context)

    assert context.is_disconnect == is_lost


def test_a_lasting_outage_raises():
    with pytest.raises(ConnectionError):
        interrupted("volume_get", times=database_guards.ATTEMPTS)(CONTEXT, {})


def test_part_of_a_transaction_is_not_repeated():
    with pytest.raises(ConnectionError):
        interrupted("volume_update")(SimpleNamespace(transaction_ctx=object()), {})


def test_an_interrupted_commit_is_repeated_only_if_idempotent():
    assert interrupted("volume_update", at_commit=True)(CONTEXT, {"size": 1}) == {"size": 1}

    with pytest.raises(ConnectionError):
        interrupted("quota_reserve", at_commit=True)(CONTEXT, {})


@pytest.mark.parametrize("at_commit", [False, True])
def test_a_claim_keeps_its_filters_until_they_have_matched(at_commit):
    received = interrupted("worker_update", at_commit=at_commit)(CONTEXT, {}, filters={"service_id": 1})

    assert ("filters" in received) != at_commit


@pytest.mark.parametrize(
    ("sent", "stored", "runs"),
    [(None, None, True), (None, "noon", False), ("noon", "noon", True)],
    ids=["first", "repeated", "rescheduled"],
)
def test_a_volume_is_created_once(sent, stored, runs):
    create = Mock()
    volume = Mock(get={"scheduled_at": sent}.get, get_by_id=lambda *_: {"scheduled_at": stored})

    create_once("scheduled_at")(create, Mock(), Mock(), volume=volume)

    assert create.called == runs


def test_a_volume_service_reports_once_it_listens(monkeypatch):
    monkeypatch.setitem(sys.modules, "cinder.context", Mock())
    manager = Mock()

    start_and_report(manager.init_host_with_rpc, manager)

    assert [call[0] for call in manager.mock_calls] == ["init_host_with_rpc", "_publish_service_capabilities"]
