"""`explain-login` agrees with real logins through backends that `init` wrote for oidc-provider and SimpleSAMLphp."""

import asyncio
import json
import re
import shlex
import uuid
from contextlib import contextmanager
from dataclasses import dataclass

import pytest
from tests.e2e.federation.federated_keystone import ACME, CORP, protected
from tests.e2e.sign_on.cloud import PROJECT, SignOnCloud, sign_on_cloud
from tests.keystone.login.harness import problems
from tests.real.chromium import chromium, profile
from tests.real.process import poll
from tests.real.providers.oidc_provider import OTHER_CLIENT, PUBLIC_CLIENT, SECRET, oidc_provider
from tests.real.providers.simplesamlphp import simplesamlphp

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(600)]
both = pytest.mark.parametrize("backend", [ACME, CORP])

GROUP = "cloud"
ODD_GROUPS = ("namespace {0}: #1", "Büro 李")
SUBJECT_ID = "urn:oasis:names:tc:SAML:attribute:subject-id"


@dataclass
class Site:
    cloud: SignOnCloud
    providers: dict

    def add_person(self, backend, groups, *, named=True, **more):
        """Return the login, which is also the name. It has a character that Keystone encodes in unique IDs."""
        login = f"{uuid.uuid4().hex[:8]}@example.test"
        name = login if named else None
        claims = {"preferred_username": name, "groups": groups}
        if backend == CORP:
            claims = {SUBJECT_ID: login, "uid": name, "isMemberOf": groups}

        self.providers[backend].people.put(login, {key: value for key, value in (claims | more).items() if value})
        return login

    def visit(self, backend, link, login, browser=None):
        return asyncio.run(self.providers[backend].sign_in(browser or self.cloud.new_browser(), link, login))

    def has_access(self, backend, login):
        token = self.visit(backend, self.cloud.websso(backend), login).token
        return bool(token and self.cloud.roles(token))

    def explain(self, backend, login, more="", browser=None, **variables):
        arguments = f"--backend {backend} --project {PROJECT} -o json {more}"
        done = self.cloud.explain_login(
            arguments, lambda link: self.visit(backend, link, login, browser).body, **variables
        )
        assert done.stdout, done.stderr
        return json.loads(done.stdout)

    def judge(self, backend, login):
        """Return the explanation's reason, once a real login has confirmed it."""
        result = self.explain(backend, login)
        assert result["status"] == ("passed" if self.has_access(backend, login) else "failed"), result
        return result["reason"]

    def admin(self, method, path, **body):
        response = self.cloud.request(method, path, self.cloud.admin_token(), **body)
        assert response.ok, response.text
        return response.json() if response.text else None

    @contextmanager
    def rules_by_hand(self, *local, **mapping):
        path = "/OS-FEDERATION/mappings/"
        path += self.admin("GET", f"/OS-FEDERATION/identity_providers/{ACME}/protocols/openid")["protocol"][
            "mapping_id"
        ]
        before = self.admin("GET", path)["mapping"]
        rules = [{"remote": [{"type": "HTTP_OIDC_SUB"}], "local": local}]

        self.cloud.moorage(f"pause KeystoneIdentityBackend {ACME} -n openstack")
        try:
            self.admin("PATCH", path, mapping={"rules": rules, **mapping})
            yield
        finally:
            self.admin("PATCH", path, mapping={name: before[name] for name in ("rules", "schema_version")})
            self.cloud.moorage(f"resume KeystoneIdentityBackend {ACME} -n openstack")


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("explained")
    (folder / "secret").write_text(SECRET)
    groups = shlex.join(f"--group={name}" for name in (GROUP, *ODD_GROUPS))
    common = f"--ca-file ca.crt {groups} --project {PROJECT} --project-domain Default --out cloud"

    with (
        sign_on_cloud(folder) as cloud,
        oidc_provider(folder / "oidc", cloud.authority, cloud.redirect_uri) as oidc,
        simplesamlphp(folder / "saml", cloud.authority) as saml,
    ):
        clients = f"--client-secret-file secret --cli-client-id {PUBLIC_CLIENT}"
        assert cloud.redirect_uri in cloud.moorage(f"init oidc --issuer {oidc.issuer} {clients} --name {ACME} {common}")
        report = cloud.moorage(f"init saml --metadata {saml.metadata_url} --name {CORP} {common}")
        cloud.apply()

        metadata = cloud.moorage("keystone saml-metadata -n openstack")
        entity_id, consumer = re.findall(rf"{cloud.base}\S+", report)
        assert f'entityID="{entity_id}"' in metadata
        assert f'Location="{consumer}"' in metadata
        saml.register(metadata)
        yield Site(cloud, {ACME: oidc, CORP: saml})


@both
@pytest.mark.parametrize(
    ("person", "reason"),
    [
        ({"groups": ["staff", GROUP]}, None),
        ({"groups": None}, "ClaimMissing"),
        ({"groups": ["staff"]}, "NoGroup"),
        *(({"groups": [name]}, None) for name in ODD_GROUPS),
    ],
)
def test_reason_matches_the_login(site, backend, person, reason):
    assert site.judge(backend, site.add_person(backend, **person)) == reason


@pytest.mark.parametrize(("backend", "reason"), [(ACME, "ClaimMissing"), (CORP, None)])
def test_reason_matches_the_login_of_a_person_without_a_name(site, backend, reason):
    """A missing SAML attribute arrives empty, so Keystone names the user by their ID."""
    assert site.judge(backend, site.add_person(backend, [GROUP], named=False)) == reason


def test_audit_trusts_the_sidecar(site):
    report = json.loads(site.cloud.moorage("keystone audit --os-cloud moorage -o json", status=None))

    assert [item for item in report["findings"] if item["id"].startswith("rule-")] == []


def test_attribute_under_another_name_is_shown(site):
    result = site.explain(CORP, site.add_person(CORP, None, teams=[GROUP, "staff"]))

    assert result["claims"]["teams"] == [GROUP, "staff"]


@both
def test_page_needs_a_login_and_ignores_headers(site, backend):
    url = f"{site.cloud.base}{protected(backend)}/claims"
    forged = {"OIDC-forged": "x", "MELLON_forged": "x"}
    browser = site.cloud.new_browser()
    assert asyncio.run(browser.once(url, **forged)).status in (302, 303)

    site.visit(backend, url, site.add_person(backend, [GROUP]), browser)
    page = asyncio.run(browser.once(url, **forged))

    claims = json.loads(page.body)["claims"]
    assert claims["groups"] == GROUP
    assert not [name for name in claims if re.search("(?i)forged|token|session|cookie", name)]
    assert page.headers["Cache-Control"] == "no-store"


def test_test_login_creates_no_user_and_follows_an_offboarding(site):
    login = site.add_person(ACME, [GROUP])
    site.explain(ACME, login)
    assert site.explain(ACME, login)["userID"] is None

    assert site.has_access(ACME, login)
    user = site.explain(ACME, login)["userID"]
    site.cloud.moorage(f"keystone offboard {user} --os-cloud moorage --yes")
    assert site.judge(ACME, login) == "DisabledInKeystone"

    site.admin("PATCH", f"/users/{user}", user={"enabled": True})
    assert site.judge(ACME, login) == "MultiFactorRule"

    site.admin("PATCH", f"/users/{user}", user={"options": {"multi_factor_auth_enabled": False}})
    assert site.judge(ACME, login) is None


def test_earlier_session_does_not_hide_a_demotion(site):
    login = site.add_person(ACME, [GROUP])
    browser = site.cloud.new_browser()
    assert site.visit(ACME, site.cloud.websso(ACME), login, browser).token

    site.providers[ACME].people.put(login, {"preferred_username": login, "groups": ["staff"]})

    assert problems(site.explain(ACME, login, browser=browser)) == {"groups": "FormerGroup", "roles": "NoGroup"}


def test_inherited_role_counts(site):
    login = site.add_person(ACME, ["staff"])
    assert not site.has_access(ACME, login)
    user = site.explain(ACME, login)["userID"]
    role = site.admin("GET", "/roles?name=reader")["roles"][0]["id"]

    site.admin("PUT", f"/OS-INHERIT/domains/default/users/{user}/roles/{role}/inherited_to_projects")

    assert site.judge(ACME, login) is None


def project_with(role):
    return {"projects": [{"name": PROJECT, "domain": {"id": "default"}, "roles": [{"name": role}]}]}


USER = {"user": {"name": "{0}", "domain": {"name": ACME}}}


@pytest.mark.parametrize(
    ("local", "reason"),
    [
        (USER | project_with("member"), None),
        (USER | project_with("mmeber"), "MappingFails"),
        (USER | {"group": {"id": "gone"}}, "MappingFails"),
        (USER | {"group": {"name": "gone", "domain": {"name": ACME}}}, "NoRole"),
        ({"user": USER["user"] | {"type": "local"}}, "UnknownToKeystone"),
    ],
)
def test_keystones_own_mapping_is_explained(site, local, reason):
    with site.rules_by_hand(local, schema_version="2.0"):
        assert site.judge(ACME, site.add_person(ACME, [GROUP])) == reason


def test_inherited_project_role_fails_schema_3(site):
    login = site.add_person(ACME, [GROUP])
    assert site.has_access(ACME, login)
    user = site.explain(ACME, login)["userID"]
    role = site.admin("GET", "/roles?name=reader")["roles"][0]["id"]
    project = site.admin("GET", f"/projects?name={PROJECT}")["projects"][0]["id"]
    site.admin("PUT", f"/OS-INHERIT/projects/{project}/users/{user}/roles/{role}/inherited_to_projects")

    with site.rules_by_hand(USER | project_with("member"), schema_version="3.0"):
        assert site.judge(ACME, login) == "MappingFails"


@pytest.mark.parametrize(
    ("client", "options", "reason"),
    [
        (PUBLIC_CLIENT, "", None),
        (PUBLIC_CLIENT, f"--project-domain {ACME}", "ProjectNotFound"),
        (OTHER_CLIENT, "", "TokenRefused"),
    ],
)
def test_command_line_login_is_explained(site, tmp_path, client, options, reason):
    clouds = site.cloud.moorage(f"keystone credentials --backend {ACME} --project {PROJECT} --ca-file ca.crt {options}")
    file = tmp_path / "user.yaml"
    file.write_text(clouds.replace(PUBLIC_CLIENT, client))

    result = site.explain(ACME, site.add_person(ACME, [GROUP]), f"--os-cloud {ACME}", OS_CLIENT_CONFIG_FILE=str(file))

    assert (result["reason"], result["userID"]) == (reason, None)


def test_claims_stay_text_in_a_browser_and_the_terminal(site):
    text = '<script>document.write(1)</script> "\\ \x1b[2J'
    login = site.add_person(ACME, [GROUP], name=text)

    async def copy_page(link):
        async with chromium() as browser, profile(browser) as page:
            await page.route(re.compile(r"^(?!https://127\.)"), lambda route: route.abort())  # the provider's web font
            await page.goto(link)
            await page.fill("[name=login]", login)
            await page.fill("[name=password]", "any")
            await page.get_by_role("button", name="Sign-in").click()
            await page.get_by_role("button", name="Continue").click()
            await page.wait_for_url("**/auth/claims")
            return await page.inner_text("body")

    done = site.cloud.explain_login(f"--backend {ACME}", lambda link: asyncio.run(copy_page(link)))

    assert done.returncode == 0
    assert json.dumps(text) in done.stdout


def test_lost_ca_is_held_although_the_operator_trusts_it(site):
    """The operator's SSL_CERT_FILE has the provider's CA, but Apache's image does not."""

    def held_fields():
        backend = json.loads(site.cloud.moorage(f"get idbackend {ACME} -n openstack -o json"))
        return backend["status"].get("heldChange", {}).get("fields")

    with site.cloud.editing(f"oidc-{ACME}.yaml") as spec:
        reference = spec["oidc"].pop("caBundleSecretRef")
    try:
        site.cloud.moorage("apply -f cloud")
        poll(lambda: held_fields() == ["spec.oidc.caBundleSecretRef"], what="the edit is held", limit=60, interval=1)
        assert site.has_access(ACME, site.add_person(ACME, [GROUP]))
    finally:
        with site.cloud.editing(f"oidc-{ACME}.yaml") as spec:
            spec["oidc"]["caBundleSecretRef"] = reference
        site.cloud.apply()
