import json

import pytest

from moorage.core.errors import InputError
from moorage.delegation.config import NotificationOptions
from moorage.delegation.identity.notifications import ALL_GRANTS, Scope, affected_scope, read_brokers, validate


@pytest.mark.parametrize(
    ("event", "payload", "scope"),
    [
        ("user.updated", {"resource_info": "u"}, Scope(user_id="u")),
        ("project.deleted", {"resource_info": "p"}, Scope(project_id="p")),
        ("domain.updated", {"resource_info": "d"}, Scope(domain_id="d")),
        ("role_assignment.deleted", {"user": "u", "project": "p"}, Scope("u", "p")),
        ("role_assignment.deleted", {"group": "g", "project": "p"}, Scope(project_id="p")),
        ("role_assignment.deleted", {"group": "g", "domain": "d"}, None),
        ("role_assignment.deleted", {"user": "u", "project": "p", "outcome": "failure"}, None),
        ("group.updated", {"resource_info": "g", "actor_id": "u", "actor_operation": "removed"}, Scope("u")),
        ("group.updated", {"resource_info": "g", "actor_id": "u", "actor_operation": "added"}, None),
        ("group.updated", {"resource_info": "g", "typeURI": "event"}, ALL_GRANTS),
        ("group.deleted", {"resource_info": "g"}, ALL_GRANTS),
        ("user.created", {"resource_info": "u"}, None),
        ("user.deleted", {}, None),
        ("user.deleted", {"resource_info": ""}, None),
        ("user.deleted", {"resource_info": ["u"]}, None),
    ],
)
def test_event_selects_grants(event, payload, scope):
    message = json.dumps({"event_type": f"identity.{event}", "payload": payload})
    assert affected_scope(message.encode()) == scope
    assert affected_scope(json.dumps({"oslo.version": "2.0", "oslo.message": message}).encode()) == scope


def test_malformed_message_is_ignored():
    for body in (b"", b"\xff", b"1", b"[]", b"{}", b'"oslo.message"', b'{"oslo.message": 1}', b"[" * 100_000):
        assert affected_scope(body) is None


def options(folder, url, **others):
    (folder / "url").write_text(url)
    return NotificationOptions(transport_url_file=folder / "url", **others)


@pytest.mark.parametrize(
    ("url", "expected"),
    [
        ("rabbit://u:p@a.test", ["amqp://u:p@a.test:5672/"]),
        ("rabbit://u:p%2C@a.test:1,v:q@[::1]//", ["amqp://u:p%2C@a.test:1/%2F", "amqp://v:q@[::1]:5672/%2F"]),
        ("rabbit://u:p@a.test/keystone?ssl=1", ["amqps://u:p@a.test:5671/keystone"]),
    ],
)
def test_transport_url(tmp_path, url, expected):
    assert [broker.url.reveal() for broker in read_brokers(options(tmp_path, url))] == expected


@pytest.mark.parametrize(
    "url", ["kafka://u:hunter2@a", "rabbit://u:hunter2/x@a", "rabbit://u:hunter2@", "rabbit://u:hunter2@a:99999"]
)
def test_bad_url_is_refused_without_quoting_it(tmp_path, url):
    with pytest.raises(InputError) as caught:
        validate(options(tmp_path, url))
    assert caught.value.what == "notifications.transport_url_file"
    assert "hunter2" not in str(caught.value)


@pytest.mark.parametrize(("name", "value"), [("queue", "notifications.info"), ("topic", "#"), ("ca_file", __file__)])
def test_bad_option_is_named(tmp_path, name, value):
    with pytest.raises(InputError) as caught:
        validate(options(tmp_path, "rabbit://u:p@a.test", **{name: value}))
    assert caught.value.what == f"notifications.{name}"
