"""Long lists, on a model of Keystone 30. test_lists.py and tests/e2e/large have real ones."""

from urllib.parse import urlencode

import pytest

from moorage.keystone.roles.binds import may_be_failed_bind
from moorage.openstack.identity.all_assignments import read_all_assignments
from moorage.openstack.identity.errors import ServerFailed
from moorage.openstack.identity.judging import error_of
from moorage.openstack.identity.paging import read_list

MAX_DB_LIMIT = 10
USERS = [{"id": f"{number:02}"} for number in range(25)]


def user_list(*, from_database, list_limit=None):
    def get(_path, query):
        limit = min(int(query["limit"]), MAX_DB_LIMIT) if "limit" in query else list_limit
        users = [user for user in USERS if not from_database or user["id"] > query.get("marker", "")]
        if limit is None:
            return {"users": users[:MAX_DB_LIMIT] if from_database else users}
        if len(users) <= limit:
            return {"users": users}

        following = urlencode({**query, "limit": limit, "marker": users[limit - 1]["id"]})
        return {"users": users[:limit], "truncated": True, "links": {"next": f"/users?{following}"}}

    return get


@pytest.mark.parametrize(
    ("query", "from_database"),
    [({"domain_id": "local"}, True), ({"domain_id": "directory"}, False), ({"idp_id": "uni"}, False)],
)
def test_list_longer_than_a_page_is_complete(query, from_database):
    listing = read_list(user_list(from_database=from_database), "/users", "users", query)
    assert (listing.items, listing.is_complete) == (USERS, True)


@pytest.mark.parametrize("query", [{"domain_id": "directory"}, {"idp_id": "uni"}])
@pytest.mark.parametrize("list_limit", [5, 20])
def test_list_cut_by_list_limit_is_incomplete(query, list_limit):
    listing = read_list(user_list(from_database=False, list_limit=list_limit), "/users", "users", query)
    assert not listing.is_complete


def test_silent_cut_of_a_list_that_ignores_the_marker_is_incomplete():
    def get(path, query):
        return user_list(from_database="limit" not in query)(path, query)

    assert not read_list(get, "/users", "users", {}).is_complete


def assignments_by_scope(failing=None):
    """Return a `get` whose whole list fails, and its assignments."""
    scopes = {
        ("scope.system", "all"): {"system": {"all": True}},
        ("scope.domain.id", "d"): {"domain": {"id": "d"}},
        ("scope.project.id", "d"): {"project": {"id": "d"}},
        ("scope.project.id", "p"): {"project": {"id": "p"}},
    }
    held = {key: {"user": {"id": "u"}, "role": {"id": "r"}, "scope": scope} for key, scope in scopes.items()}

    def get(path, query):
        if path != "/role_assignments":
            return {"domains": [{"id": "d"}], "projects": [{"id": "p"}]}
        if not query or failing in query.values():
            raise ServerFailed(f"GET {path}", "Keystone answered 500", 500)
        return {"role_assignments": [held[key] for key in query.items()]}

    return get, list(held.values())


def test_assignments_are_read_by_scope_if_the_whole_list_fails():
    get, held = assignments_by_scope()
    assert read_all_assignments(get) == held


def test_one_failed_scope_fails_the_whole_list():
    get, _ = assignments_by_scope(failing="p")
    with pytest.raises(ServerFailed):
        read_all_assignments(get)


@pytest.mark.parametrize(
    ("message", "counts"),
    [("Number of User/Group entities returned by LDAP exceeded size limit.", False), ("An unexpected error", True)],
)
def test_size_limit_is_no_failed_bind(message, counts):
    assert (
        may_be_failed_bind(error_of("GET /groups", 500, {"error": {"code": 500, "title": "x", "message": message}}, ()))
        == counts
    )
