"""Each cell of the table for directories in "When access ends", by a real request to a Keystone with a cache."""

import pytest
from ldap3 import MODIFY_REPLACE
from tests.e2e.sign_on.cloud import PROJECT
from tests.real import corporate
from tests.real.directory import CORP
from tests.real.process import poll

from .removals import edited
from .sites import CachedOperator, State25, State30, output_of
from .sources import Samba
from .tables import cells_of
from .wide_directories import WideOpenLDAP

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

CREDENTIALS = {"Password", "Token", "Application credential", "Trust"}
BY_FILTER = "Exclude the user with `users.filter`"
BY_TREE = "Leave the user outside `users.treeDN`"
BY_FLAG = "Disable the user in the directory"
BY_OPTIONS = "Add the options `user_enabled_*`, for a user who is already disabled"
BY_DELETION = "Delete the backend"


def documented(change, *words):
    """Return the credentials for which the row of this change has one of these words."""
    cells = cells_of("Change of a directory or its backend")
    return {name for name in CREDENTIALS if cells[change, name] in words}


class Holder:
    """A directory's user with every kind of credential, all in Keystone's cache, and a role that Moorage does not own."""

    def __init__(self, site, name):
        self.site = site
        self.password = {"user": {"name": name, "password": corporate.PASSWORD, "domain": {"name": site.source.name}}}

        login = site.authenticate("password", self.password, PROJECT)
        self.token = login.headers["X-Subject-Token"]
        details = login.json()["token"]
        user, project = details["user"]["id"], details["project"]["id"]

        admin = site.admin_token()
        for role in details["roles"]:
            path = f"/projects/{project}/users/{user}/roles/{role['id']}"
            site.request("PUT", path, {"X-Auth-Token": admin}).raise_for_status()

        self.credential = site.create_credential(self.token)

        trustee = site.authenticate("token", {"id": admin}).json()["token"]["user"]["id"]
        trust = {"trustor_user_id": user, "trustee_user_id": trustee, "project_id": project}
        trust |= {"impersonation": True, "roles": [{"name": "reader"}]}
        self.trust = site.request("POST", "/OS-TRUST/trusts", {"X-Auth-Token": self.token}, trust=trust).json()["trust"]

        assert self.working() == CREDENTIALS

    def working(self):
        site = self.site
        admin = site.admin_token()
        by_trust = {
            "identity": {"methods": ["token"], "token": {"id": admin}},
            "scope": {"OS-TRUST:trust": {"id": self.trust["id"]}},
        }
        responses = {
            "Password": site.authenticate("password", self.password, PROJECT),
            "Token": site.request("GET", "/auth/tokens", {"X-Auth-Token": admin, "X-Subject-Token": self.token}),
            "Application credential": site.authenticate("application_credential", self.credential),
            "Trust": site.request("POST", "/auth/tokens", auth=by_trust),
        }
        assert all(response.status_code < 500 for response in responses.values())
        return {name for name, response in responses.items() if response.ok}


def set_flag(site, person, value):
    with site.source.directory.connection() as admin:
        admin.modify(f"uid={person},ou=people,{CORP}", {"description": [(MODIFY_REPLACE, [value])]})


def apply_edits(site, *edits):
    site.write("new", edited(site.source.manifest, *edits))
    done = site.apply("new")
    assert done.returncode == 0, output_of(done)
    return output_of(done)


class Rows:
    source_class = WideOpenLDAP
    keeps_cache = True
    """Whether Keystone still reads its cache after an edit of the backend."""

    @pytest.fixture
    def restored(self, site):
        yield site
        site.restore(force=True)
        assert site.access() == site.working

    def test_filter_and_tree(self, restored):
        leavers = {BY_FILTER: Holder(restored, "branch"), BY_TREE: Holder(restored, "partner")}
        colleague = Holder(restored, "auditor")

        apply_edits(
            restored, {"(|(employeeType=staff)(employeeType=contractor))": "(!(uid=branch))"}, WideOpenLDAP.tree.edits
        )

        for change, holder in leavers.items():
            assert holder.working() == documented(change, "Cached", "Survives")
        assert colleague.working() == CREDENTIALS

    def test_disabled_flag(self, restored):
        site = restored
        already_disabled, disabled_later = Holder(site, "left"), Holder(site, "developer")

        output = apply_edits(site, WideOpenLDAP.disabled.edits)

        assert ("[identity] cache_time" in output) == self.keeps_cache
        assert already_disabled.working() == (documented(BY_OPTIONS, "Cached") if self.keeps_cache else set())

        assert disabled_later.working() == CREDENTIALS
        set_flag(site, "developer", "FALSE")
        assert disabled_later.working() == documented(BY_FLAG, "Cached")

        site.flush_cache()
        assert already_disabled.working() == documented(BY_OPTIONS, "Survives")
        assert disabled_later.working() == documented(BY_FLAG, "Survives")
        set_flag(site, "developer", "TRUE")

    def test_cache_time_bounds_the_delay(self, restored):
        site = restored
        apply_edits(site, WideOpenLDAP.disabled.edits)
        site.configure({"identity": {"cache_time": "5"}})
        site.flush_cache()
        holder = Holder(site, "auditor")

        set_flag(site, "auditor", "FALSE")

        poll(lambda: not holder.working(), what="every credential is refused", limit=60, interval=1)
        set_flag(site, "auditor", "TRUE")
        site.configure({})

    def test_deleted_backend(self, site):
        holder = Holder(site, "developer")

        done = site.delete("old")

        assert done.returncode == 0, output_of(done)
        assert holder.working() == documented(BY_DELETION, "Cached", "Survives")


class TestOperator(Rows):
    site_class = CachedOperator
    keeps_cache = False


class TestState30(Rows):
    site_class = State30


class TestState25(Rows):
    site_class = State25

    # This release reads an attribute that is TRUE or FALSE as text, so Moorage holds the option back.
    test_disabled_flag = None
    test_cache_time_bounds_the_delay = None


class TestState25WithSamba:
    site_class, source_class = State25, Samba

    def test_token_of_a_disabled_user_lasts_until_it_expires(self, site):
        holder = Holder(site, "plain")

        site.source.directory.disable("plain")
        site.cloud.restart()  # it would reuse the connection on which the user has logged in
        site.flush_cache()

        assert holder.working() == {"Token"}
