"""Real logins through a cloud's own providers: before their adoption, with the export, and on the way back."""

import json
import ssl
from urllib.parse import quote

import pytest
import yaml
from tests.e2e.federation import manifests
from tests.e2e.federation.existing import DIRECTORY, METHODS, PAIR, cloud_manifests, for_external, install_from_export
from tests.e2e.federation.federated_keystone import (
    ACME,
    CORP,
    DASHBOARD,
    PROTOCOLS,
    REDIRECT,
    FederatedKeystone,
    protected,
    realms,
)
from tests.fakes.idp import Client, ServiceProvider, User, fake_idp
from tests.fakes.idp.oidc import discovery
from tests.keystone.audit import running as audit
from tests.keystone.external.harness import BACKENDS, CLOUDS, harness
from tests.real.certificates import Authority
from tests.real.existing_cloud import CLOUD, existing_cloud

from moorage.keystone.delivery.apache.options import CALLBACK_PAGE
from moorage.keystone.types.backend import ADOPT
from moorage.kube.resources import SECRETS

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]
FEDERATION = "/OS-FEDERATION"
CLAIMS = {ACME: "OIDC-sub", CORP: "MELLON_username"}
ATTRIBUTES = {ACME: "HTTP_OIDC_ISS", CORP: "HTTP_MELLON_IDP"}

# As in kolla-ansible, mod_auth_openidc keeps its default of passing claims as both headers and variables.
SITE = """\
OIDCClaimPrefix OIDC-
OIDCClaimDelimiter ;
OIDCMetadataDir /etc/keystone/own
OIDCCABundlePath /etc/ssl/certs/ca-certificates.crt
OIDCCryptoPassphrase passphrase
OIDCRedirectURI {base}/redirect_uri
<LocationMatch "/redirect_uri|/protocols/openid/">
    AuthType openid-connect
    Require valid-user
    OIDCDiscoverURL {base}/redirect_uri?iss={issuer}
</LocationMatch>
<LocationMatch /protocols/mapped/>
    AuthType Mellon
    Require valid-user
    MellonEnable auth
    MellonSPPrivateKeyFile /etc/keystone/own/tls.key
    MellonSPCertFile /etc/keystone/own/tls.crt
    MellonIdPMetadataFile /etc/keystone/own/idp.xml
    MellonEndpointPath {mellon}
    MellonSecureCookie On
    MellonIdP IDP
    RequestHeader set Mellon-Idp %{{MELLON_IDP}}e
</LocationMatch>
"""
SETTINGS = f"""\
[auth]
methods = {",".join(METHODS)},openid
[federation]
trusted_dashboard = {DASHBOARD}
sso_callback_template = /etc/keystone/own/callback.html
remote_id_attribute = {ATTRIBUTES[CORP]}
[openid]
remote_id_attribute = {ATTRIBUTES[ACME]}
"""


@pytest.fixture
def cloud(request, tmp_path):
    with existing_cloud(
        tmp_path / "cloud", release=request.param, prefix="", authority=Authority(), start=False
    ) as served:
        yield served


@pytest.fixture
async def env(cloud, tmp_path):
    with fake_idp(tmp_path / "idp", realms(cloud.origin), cloud.authority) as idp:
        trust = ssl.create_default_context(cadata=cloud.authority.pem.decode())
        env = FederatedKeystone(cloud.origin, cloud.url, idp, trust, cloud.password)
        configure_by_hand(cloud, idp)
        cloud.start()

        metadata = await env.raw("GET", f"{protected(CORP)}/mellon/metadata")
        idp.realm(CORP).providers.append(ServiceProvider.of(metadata.text.encode()))
        yield env


def configure_by_hand(cloud, idp):
    client = Client("keystone", (f"{cloud.origin}/redirect_uri", cloud.origin + REDIRECT))
    idp.realm(ACME).clients = (client, *idp.realm(ACME).clients[1:])

    issuer = idp.issuer(ACME)
    stem = quote(issuer.removeprefix("https://"), safe="")
    files = {
        f"{stem}.provider": json.dumps(discovery(issuer)),
        f"{stem}.client": json.dumps({"client_id": client.id, "client_secret": client.secret}),
        "idp.xml": idp.metadata(CORP).decode(),
        "callback.html": CALLBACK_PAGE,
        **{name: (PAIR / name).read_text() for name in ("tls.crt", "tls.key")},
    }
    (cloud.etc / "own").mkdir()
    for name, text in files.items():
        (cloud.etc / "own" / name).write_text(text)

    site = SITE.format(base=cloud.origin, issuer=quote(issuer, safe=""), mellon=f"{protected(CORP)}/mellon")
    (cloud.includes / "site.conf").write_text(site)
    (cloud.settings / "00-own.conf").write_text(SETTINGS)


def add_provider(cloud, env, name, mapping):
    """Create a provider by hand, and return the manifests that adopt it."""
    domain = cloud.admin("POST", "/domains", {"domain": {"name": name}})["domain"]
    provider = {"domain_id": domain["id"], "enabled": True, "remote_ids": [env.remote_id(name)]}
    cloud.admin("PUT", f"{FEDERATION}/identity_providers/{name}", {"identity_provider": provider})
    cloud.admin("PUT", f"{FEDERATION}/mappings/{name}", {"mapping": mapping})
    write_protocol(cloud, "PUT", name)

    *secrets, backend = for_external(manifests.backends(env.idp)[name])
    backend["metadata"]["annotations"] = {ADOPT: "true"}
    backend["spec"] |= {"domain": {"name": name, "mode": "Adopt"}, "mappings": mapping["rules"], "onDelete": "Restore"}
    del backend["spec"]["groups"]
    return [*secrets, backend]


def write_protocol(cloud, method, name, **fields):
    path = f"{FEDERATION}/identity_providers/{name}/protocols/{PROTOCOLS[name]}"
    cloud.admin(method, path, {"protocol": {"mapping_id": name, **fields}})


async def apply(operator, documents):
    for resource in (SECRETS, CLOUDS, BACKENDS):
        for document in documents:
            if document["kind"] == resource.kind:
                await operator.client.create(resource, document)
    await operator.converge()


async def user_id(cloud, env, name):
    page = await env.sign_in(env.new_browser(), name)
    assert page.token, (name, page.status, page.body)

    headers = {"X-Auth-Token": page.token, "X-Subject-Token": page.token}
    return cloud.request("GET", "/auth/tokens", headers=headers).body["token"]["user"]["id"]


async def user_ids(cloud, env):
    return [await user_id(cloud, env, name) for name in CLAIMS]


@pytest.mark.parametrize("cloud", [30, 25], indirect=True)
async def test_logins_survive_the_export_and_the_way_back(cloud, env, tmp_path):
    documents = cloud_manifests(cloud, cloud.authority, cloud.origin)
    for name, claim in CLAIMS.items():
        rule = {"remote": [{"type": claim}], "local": [{"user": {"name": "{0}"}}]}
        documents += add_provider(cloud, env, name, {"rules": [rule]})
    site = cloud.includes / "site.conf"
    own_site = site.read_text()
    before = await user_ids(cloud, env)

    async with harness(tmp_path / "operator", cloud.url) as operator:
        await apply(operator, documents)
        assert await user_ids(cloud, env) == before

        install_from_export(cloud, documents)
        site.write_text(f"Include {DIRECTORY}/apache.conf\n")
        cloud.restart()
        await operator.converge()
        assert [await operator.reason("Ready", name) for name in CLAIMS] == ["AllReady", "AllReady"]
        assert await user_ids(cloud, env) == before
        assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 201
        await assert_forgery_is_refused(env)

        for name, attribute in ATTRIBUTES.items():
            write_protocol(cloud, "PATCH", name, remote_id_attribute=attribute)
        assert await user_ids(cloud, env) == before

        for name in CLAIMS:
            await operator.delete(name)
        await operator.converge()
        assert [await operator.get(name) for name in CLAIMS] == [None, None]
        assert await user_ids(cloud, env) == before

    site.write_text(own_site)
    cloud.restart()
    assert await user_ids(cloud, env) == before


BEARER = {
    "jwt": "OIDCOAuthVerifyJwksUri {issuer}/keys",
    "introspection": (
        "OIDCOAuthIntrospectionEndpoint {issuer}/introspect\nOIDCOAuthClientID keystone\nOIDCOAuthClientSecret {secret}"
    ),
}
BEARER_SITE = f"""
OIDCScope "openid email profile refeds_edu"
<LocationMatch {protected(ACME)}>
    AuthType auth-openidc
    Require valid-user
</LocationMatch>
"""


def audited_manifests(cloud, current):
    """Supply only the administrator's password, and the consent to adopt."""
    done = audit.run(cloud.folder, {}, f"--os-cloud={CLOUD}", "--keystone=cloud", "--out=found", *current)
    assert "not imported" not in done.stderr

    documents = [item for file in (cloud.folder / "found").iterdir() for item in yaml.safe_load_all(file.read_text())]
    named = {item["metadata"]["name"]: item for item in documents}
    named["cloud-admin"]["stringData"]["password"] = cloud.password
    named[ACME]["metadata"]["annotations"] = {ADOPT: "true"}
    return documents


async def oidc_user_ids(cloud, env):
    bearer = await env.bearer(env.idp.token(ACME, "alice", "cli"))
    assert bearer.status == 201, bearer.text
    headers = {"X-Auth-Token": bearer.token, "X-Subject-Token": bearer.token}
    user = cloud.request("GET", "/auth/tokens", headers=headers).body["token"]["user"]
    return await user_id(cloud, env, ACME), user["id"]


@pytest.mark.parametrize(("cloud", "bearer"), [(30, "jwt"), (25, "introspection")], indirect=["cloud"])
async def test_unedited_import_keeps_browser_and_bearer_logins(cloud, env, tmp_path, bearer):
    rule = {"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}
    add_provider(cloud, env, ACME, {"rules": [rule]})
    site = cloud.includes / "site.conf"
    verification = BEARER[bearer].format(issuer=env.idp.issuer(ACME), secret=env.idp.realm(ACME).clients[0].secret)
    site.write_text(site.read_text() + verification + BEARER_SITE)
    cloud.restart()
    before = await oidc_user_ids(cloud, env)
    for_another_service = env.idp.token(ACME, "alice", "other")
    # This provider checks the audience itself when it introspects.
    assert (await env.bearer(for_another_service)).status == (201 if bearer == "jwt" else 401)

    current = (f"--current={cloud.etc}", f"--current={cloud.apache}")
    documents = audited_manifests(cloud, current)
    install_from_export(cloud, documents, *current, "--accept=CallbackReplaced")  # this cloud has its own page
    site.write_text(f"Include {DIRECTORY}/apache.conf\n")
    cloud.restart()

    async with harness(tmp_path / "operator", cloud.url) as operator:
        await apply(operator, documents)
        assert await operator.reason("Ready", ACME) == "AllReady"

    assert await oidc_user_ids(cloud, env) == before
    assert (await env.bearer(for_another_service)).status == 401  # the import and the export both announce this


async def assert_forgery_is_refused(env):
    headers = {"OIDC-iss": env.remote_id(ACME), "OIDC-sub": "id-of-alice"}
    identity = {"methods": ["openid"], "openid": {"identity_provider": ACME, "protocol": "openid"}}

    assert (await env.authenticated(identity, claims=headers)).status == 401
    assert (await env.bearer("unknown", headers=headers)).status == 401


def project_rules(*roles):
    project = {"name": "{1}", "roles": [{"name": role} for role in roles]}
    local = {"user": {"name": "{0}"}, "projects": [project], "domain": {"name": ACME}}
    return [{"remote": [{"type": "OIDC-sub"}, {"type": "OIDC-groups"}], "local": [local]}]


async def roles_after_moving_to(project, cloud, env):
    env.idp.realm(ACME).users = (User("alice", (project,)),)
    id = await user_id(cloud, env, ACME)

    found = cloud.admin("GET", f"/role_assignments?include_names=1&user.id={id}")["role_assignments"]
    return {(item["scope"]["project"]["name"], item["role"]["name"]) for item in found}


@pytest.mark.parametrize("cloud", [30], indirect=True)
async def test_edited_mapping_still_revokes_roles(cloud, env, tmp_path):
    documents = cloud_manifests(cloud, cloud.authority, cloud.origin)
    documents += add_provider(cloud, env, ACME, {"rules": project_rules("reader"), "schema_version": "3.0"})
    assert await roles_after_moving_to("one", cloud, env) == {("one", "reader")}

    async with harness(tmp_path / "operator", cloud.url) as operator:
        await apply(operator, documents)
        await operator.edit(ACME, mappings=project_rules("reader", "member"))
        await operator.converge()
        assert await roles_after_moving_to("two", cloud, env) == {("two", "reader"), ("two", "member")}

        cloud.admin("DELETE", f"{FEDERATION}/mappings/{ACME}")
        await operator.delete(ACME)
        await operator.converge()
        assert await roles_after_moving_to("three", cloud, env) == {("three", "reader")}
