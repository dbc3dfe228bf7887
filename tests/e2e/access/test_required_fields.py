"""A directory's backend is safe with only its required fields and a CA. Real logins are the judge."""

import shutil
from contextlib import contextmanager

import pytest
import yaml
from ldap3 import MODIFY_REPLACE, Connection, Server
from tests.e2e.sign_on.cloud import PROJECT
from tests.real import corporate
from tests.real.directory import CORP, CORP_PASSWORD, CORP_READER, corp
from tests.real.dirsrv import dirsrv
from tests.real.existing_cloud import existing_cloud
from tests.real.samba import samba

from moorage.demo.servers.slapd import ROOT_PASSWORD
from moorage.keystone.backend_settings.ldap.disabled_accounts import EVERYONE_ENABLED, FOREVER, LOCK_TIME

from .sites import Operator, State25, State30, output_of
from .sources import Directory

pytestmark = [pytest.mark.e2e, pytest.mark.timeout(900)]

PEOPLE = ("stays", "leaves", "fired", "robot")
PASSWORD_POLICY = "moduleload ppolicy"
FILTER = "(!(sn=leaves))"


class Minimal(Directory):
    """Each server refuses a bind in plain text, so a login proves that the CA has turned STARTTLS on."""

    roles = dict.fromkeys(PEOPLE, "")

    def __init__(self, site, directory, user, password, suffix, tree):
        super().__init__(site, directory, directory.url, user, password)
        self.secrets["ca"] = {"ca.crt": directory.authority.pem.decode()}
        self.ldap = {
            "url": directory.url,
            "bindCredentialsSecretRef": {"name": "bind"},
            "tls": {"caBundleSecretRef": {"name": "ca"}},
            "suffix": suffix,
            "users": {"treeDN": tree},
        }
        self.manifest = self.edited()

    def edited(self, *, users=None, extra=None, omitted=""):
        ldap = self.ldap | {"users": self.ldap["users"] | (users or {})}
        ldap.pop(omitted, None)

        spec = {"keystoneRef": "$keystone", "domain": {"name": self.name}, "type": "LDAP", "ldap": ldap}
        return yaml.safe_dump(
            {
                "apiVersion": "keystone.openstack.c5c3.io/v1alpha1",
                "kind": "KeystoneIdentityBackend",
                "metadata": {"name": self.name, "namespace": "openstack"},
                "spec": spec | ({"extraOptions": extra} if extra else {}),
            }
        )

    def disable(self, person):
        self.directory.disable(person)


class MinimalOpenLDAP(Minimal):
    modules = (PASSWORD_POLICY,)

    @classmethod
    @contextmanager
    def serve(cls, site):
        people = "\n".join(
            f"dn: cn={name},ou=people,{CORP}\nobjectClass: inetOrgPerson\ncn: {name}\nsn: {name}\n"
            f"userPassword: {corporate.PASSWORD}\n"
            for name in PEOPLE
        )
        with corp(site.folder / "directory", users=0, more_ldif=people) as directory:
            source = cls(site, directory, CORP_READER, CORP_PASSWORD, CORP, f"ou=people,{CORP}")
            source.configure("security simple_bind=128", *cls.modules)
            yield source

    def configure(self, *lines):
        conf = self.directory.folder / "slapd.conf"
        self.directory.stop()
        conf.write_text(conf.read_text().replace("database mdb", "\n".join([*lines, "database mdb"])))
        self.directory.start()

    def disable(self, person, since=FOREVER):
        server = Server(self.directory.tls_url)
        with Connection(server, self.directory.manager, ROOT_PASSWORD, raise_exceptions=True) as admin:
            admin.modify(f"cn={person},ou=people,{CORP}", {LOCK_TIME: [(MODIFY_REPLACE, [since])]})


class OpenLDAPWithoutPolicy(MinimalOpenLDAP):
    modules = ()


class MinimalSamba(Minimal):
    """Keystone's default class is inetOrgPerson, so nothing in the manifest shows that this is Active Directory."""

    @classmethod
    @contextmanager
    def serve(cls, site):
        with samba(site.folder / "directory") as directory:
            for name in PEOPLE:
                directory.add_user(name, sn=name, objectClass="inetOrgPerson")
            yield cls(
                site, directory, directory.bind_dn, directory.bind_password, directory.base_dn, directory.users_dn
            )


class Minimal389(Minimal):
    @classmethod
    @contextmanager
    def serve(cls, site):
        with dirsrv(site.folder / "directory") as directory:
            for name in PEOPLE:
                directory.add_user(name)
            directory.change("cn=config", **{"nsslapd-require-secure-binds": "on"})
            yield cls(
                site, directory, directory.bind_dn, directory.bind_password, directory.base_dn, directory.users_dn
            )


class Files30(State30):
    """Like a pipeline, it installs the files of `--out` after an apply, and then applies again."""

    options = f"{State30.options} --out files"

    @classmethod
    def serve_cloud(cls, folder):
        return existing_cloud(folder, release=cls.release)

    def others(self):
        (keystone,) = super().others()
        return [keystone | {"spec": keystone["spec"] | {"domainConfig": "Files"}}]

    def apply(self, name, timeout=None):
        self.run_apply(name)
        shutil.copy(self.folder / "files/domains/keystone.corp.conf", self.cloud.domains)
        self.cloud.restart()
        return self.run_apply(name)


def credential_of(site, person, role="member"):
    """Give a person a role, and return a new application credential of theirs."""
    token = site.source.log_in(person)
    user = site.authenticate("token", {"id": token}).json()["token"]["user"]["id"]

    admin = {"X-Auth-Token": site.admin_token()}
    (project,) = site.request("GET", f"/projects?name={PROJECT}", admin).json()["projects"]
    (found,) = site.request("GET", f"/roles?name={role}", admin).json()["roles"]
    site.request("PUT", f"/projects/{project['id']}/users/{user}/roles/{found['id']}", admin).raise_for_status()

    return site.create_credential(token)


def works(site, credential):
    site.flush_cache()
    return site.authenticate("application_credential", credential).ok


def applied(site, **edits):
    site.write("new", site.source.edited(**edits))
    return site.apply("new")


class Rows:
    def test_disabling_removal_and_lost_lines(self, site):
        stays, leaves, fired = (credential_of(site, person) for person in ("stays", "leaves", "fired"))
        assert all(works(site, credential) for credential in (stays, leaves, fired))

        site.source.disable("fired")
        assert not works(site, fired)

        self.remove_leaver(site, leaves)
        assert not works(site, leaves)
        assert not site.source.log_in("leaves")

        for field, edits in (("users.filter", {}), ("use_tls", {"users": {"filter": FILTER}, "omitted": "tls"})):
            held = applied(site, **edits)
            assert held.returncode == 1, output_of(held)
            assert field in output_of(held)
            assert [works(site, credential) for credential in (stays, leaves, fired)] == [True, False, False]
            assert site.source.log_in("stays")

    def remove_leaver(self, site, credential):
        done = applied(site, users={"filter": FILTER})
        assert done.returncode == 0, output_of(done)


class TestState30WithOpenLDAP(Rows):
    site_class, source_class = State30, MinimalOpenLDAP


@pytest.mark.acceptance
class TestOperatorWithOpenLDAP(Rows):
    site_class, source_class = Operator, MinimalOpenLDAP


@pytest.mark.acceptance
class TestState25WithSamba(Rows):
    site_class, source_class = State25, MinimalSamba


@pytest.mark.acceptance
class TestState30With389(Rows):
    site_class, source_class = State30, Minimal389


@pytest.mark.acceptance
class TestFiles30WithOpenLDAP(Rows):
    site_class, source_class = Files30, MinimalOpenLDAP

    def remove_leaver(self, site, credential):
        site.write("new", site.source.edited(users={"filter": FILTER}))

        published = site.run_apply("new")

        assert works(site, credential)
        assert published.returncode == 1, output_of(published)
        assert "'leaves'" in output_of(published)
        super().remove_leaver(site, credential)


@pytest.mark.acceptance
class TestUnreadFlag:
    """The backend runs with every user enabled, when the directory's lock is first detected."""

    site_class, source_class = State30, OpenLDAPWithoutPolicy

    def test_service_account_holds_the_flag_back(self, site):
        robot, fired = credential_of(site, "robot", "service"), credential_of(site, "fired")
        locked_out = credential_of(site, "stays")
        assert applied(site, extra=EVERYONE_ENABLED).returncode == 0

        site.source.configure(PASSWORD_POLICY)
        site.source.disable("robot")
        site.source.disable("fired")
        site.source.disable("stays", since="20010101000000Z")
        held = site.apply("old")

        assert held.returncode == 1, output_of(held)
        assert "('robot')" in output_of(held)
        assert works(site, robot)

        site.restore(force=True)
        assert [works(site, credential) for credential in (robot, fired, locked_out)] == [False, False, True]
