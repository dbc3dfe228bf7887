"""The requests and claims that the rendered sidecar forwards, on a real Apache."""

import json
from pathlib import Path
from urllib.parse import quote

import pytest
from tests.e2e.federation.federated_keystone import ACME, BETA, CORP, PROTOCOLS
from tests.e2e.federation.sidecar import CONFIG, sidecar
from tests.fakes.idp import ServiceProvider, User
from tests.keystone.service.sidecar_harness import (
    DASHBOARD,
    SidecarHarness,
    env,
    forged_headers,
    request_sidecar,
)
from tests.real.apache import directives, echo, files_by_path, syntax_errors
from yarl import URL

pytestmark = pytest.mark.e2e
__all__ = ["env"]


# --- syntax


@pytest.mark.case("B18")
def test_apache_accepts_the_configuration_without_warnings(env: SidecarHarness, tmp_path: Path) -> None:
    files = files_by_path(env.projection.files, env.projection.mounts)
    assert syntax_errors(tmp_path, files) == []
    assert syntax_errors(tmp_path, files, ["SAML_HERE"]) == []


@pytest.mark.case("B18")
def test_the_pinned_modules_know_every_directive(env: SidecarHarness, tmp_path: Path) -> None:
    files = files_by_path(env.projection.files, env.projection.mounts)
    known = directives(tmp_path, files)
    text = b"\n".join(files[name] for name in ("httpd-base.conf", "conf.d/proxy.conf")).decode()
    used = {line.split()[0].strip("</>").lower() for line in text.splitlines() if line.strip()} - {"#"}
    assert {"oidccryptopassphrase", "mellonidp", "oidcoauthintrospectionendpoint"} <= used
    assert used - {name.lower() for name in known} == set()


# --- deny by default


def protected(name: str, protocol: str) -> list[str]:
    return [
        f"/v3/OS-FEDERATION/identity_providers/{name}/protocols/{protocol}/auth",
        f"/v3/auth/OS-FEDERATION/identity_providers/{name}/protocols/{protocol}/websso",
    ]


PATH_VARIANTS = {
    "as it is": lambda path: path,
    "slash at the end": lambda path: f"{path}/",
    "slashes at the end": lambda path: f"{path}///",
    "two slashes": lambda path: path.replace("/protocols", "//protocols"),
    "leading slashes": lambda path: f"//{path}",
    "a dot": lambda path: path.replace("/protocols", "/./protocols"),
    "two dots": lambda path: path.replace("/protocols", "/x/../protocols"),
    "encoded letter": lambda path: (
        path.replace("protocols", "pr%6ftocols").replace("/auth", "/a%75th").replace("/web", "/w%65b")
    ),
    "encoded dash": lambda path: path.replace("OS-FED", "OS%2DFED"),
    "other case": lambda path: path.replace("OS-FEDERATION", "os-federation"),
    "query": lambda path: f"{path}?x=/v3",
}


@pytest.mark.case("S2")
@pytest.mark.parametrize("trick", PATH_VARIANTS)
@pytest.mark.parametrize("method", ["GET", "POST", "HEAD", "PUT"])
def test_unconfigured_federation_paths_are_denied(env: SidecarHarness, trick: str, method: str) -> None:
    """Covers an unknown provider, an unknown protocol, a pending backend and a shared websso path."""
    paths = [*protected("nobody", "mapped"), *protected(ACME, "mapped"), *protected("late", "openid"),
             "/v3/auth/OS-FEDERATION/websso/openid", "/v3/auth/OS-FEDERATION/websso/saml2"]  # fmt: skip
    before = len(env.echo.requests)
    for path in paths:
        status, _, _ = request_sidecar(PATH_VARIANTS[trick](path), {"Host": "x", "Content-Length": "0"}, method)
        assert status == 403, path
    assert len(env.echo.requests) == before


@pytest.mark.case("S2")
@pytest.mark.parametrize("trick", PATH_VARIANTS)
@pytest.mark.parametrize("name", [ACME, BETA, CORP])
def test_protected_path_needs_a_login_in_every_spelling(env: SidecarHarness, name: str, trick: str) -> None:
    before = len(env.echo.requests)
    for path in protected(name, PROTOCOLS[name]):
        status, _, _ = request_sidecar(
            PATH_VARIANTS[trick](path), {"Host": "x", "Accept": "text/html", **forged_headers()}
        )
        assert status in (302, 303, 403), path
    assert len(env.echo.requests) == before


def test_other_paths_are_forwarded_without_a_session(env: SidecarHarness) -> None:
    for path in ("/v3", "/v3/auth/tokens", "/v3/OS-FEDERATION/identity_providers", "/v3/OS-FEDERATION/identity_providers/acme",
                 "/v3/OS-FEDERATION/identity_providers/acme/protocols/openid", "/v3/OS-FEDERATION/projects"):  # fmt: skip
        assert request_sidecar(path, {"Host": "x"})[0] == 200, path
        assert env.echo.requests[-1][0] == f"GET {path} HTTP/1.1"


def test_browser_is_redirected_to_the_providers_login(env: SidecarHarness) -> None:
    for path in protected(BETA, "openid"):
        status, headers, _ = request_sidecar(path, {"Host": URL(env.base).authority, "Accept": "text/html"})
        issuer = quote(env.idp.issuer(BETA), safe="")
        assert status == 302
        assert headers["Location"].startswith(f"{env.base}/v3/OS-FEDERATION/redirect_uri?iss={issuer}&")
    for path in protected(CORP, "mapped"):
        status, headers, _ = request_sidecar(path, {"Host": URL(env.base).authority})
        assert status == 303
        assert headers["Location"].startswith(f"{env.base}{protected(CORP, 'mapped')[0]}/mellon/login?")


@pytest.mark.case("B43")
def test_sp_metadata_is_served_without_a_login(env: SidecarHarness) -> None:
    assert env.projection.sp is not None
    status, _, body = request_sidecar(f"{protected(CORP, 'mapped')[0]}/mellon/metadata", {"Host": "x"})
    assert status == 200
    assert ServiceProvider.of(body.encode()) == ServiceProvider.of(env.projection.sp.document)


# --- forwarded requests


@pytest.mark.case("S2", "S9")
def test_forged_claim_and_forwarding_headers_are_stripped(env: SidecarHarness) -> None:
    content = {"X-Forwarded-Host": "evil.test", "X_Forwarded_Host": "evil.test", "X_Forwarded-Proto": "gopher", "X-Forwarded-Proto": "gopher",
            "Forwarded": "host=evil.test;proto=gopher;for=1.2.3.4", "X-Forwarded-For": "1.2.3.4", "X-Forwarded_For": "1.2.3.4",
            "X-Forwarded-Prefix": "/evil", "X_Forwarded_Prefix": "/evil"}  # fmt: skip
    assert (
        request_sidecar("/v3", {"Host": "x", "PAOS": 'ver="urn:liberty:paos:2003-08"', **forged_headers(), **content})[
            0
        ]
        == 200
    )
    found = env.echo.last_headers()
    assert "forged" not in found.values()
    assert "HTTP_PAOS" not in found
    assert {name: value for name, value in found.items() if "FORWARDED" in name} == {
        "HTTP_X_FORWARDED_FOR": "127.0.0.1",
        "HTTP_X_FORWARDED_PROTO": "https",
        "HTTP_X_FORWARDED_HOST": URL(env.base).authority,
    }


@pytest.mark.case("S2", "B17", "B20")
async def test_oidc_login_forwards_only_the_providers_claims(env: SidecarHarness) -> None:
    browser = env.new_browser()
    await env.sign_in(browser, ACME)
    await browser.once(env.websso(ACME), **forged_headers())
    by_browser = env.echo.last_headers("HTTP_OIDC", "HTTP_MELLON", "HTTP_X_BADGE")
    asked = {"OIDC-ISS", "OIDC-PREFERRED-USERNAME", "OIDC-GROUPS"}
    assert asked <= {name.upper() for name, _ in env.echo.requests[-1][1]}
    assert not any("token" in name.lower() for name, _ in env.echo.requests[-1][1])
    await env.bearer(env.idp.token(ACME, "alice", "cli"), headers=forged_headers())
    by_token = env.echo.last_headers("HTTP_OIDC", "HTTP_MELLON", "HTTP_X_BADGE")
    for found in (by_browser, by_token):
        assert "forged" not in found.values()
        assert found["HTTP_OIDC_ISS"] == env.idp.issuer(ACME)
        assert found["HTTP_OIDC_PREFERRED_USERNAME"] == "alice"
        assert found["HTTP_OIDC_GROUPS"] == "eng;ops"
        assert not any(name.startswith(("HTTP_MELLON", "HTTP_X_BADGE")) for name in found)


@pytest.mark.case("S2", "B40")
async def test_saml_login_forwards_only_the_providers_claims(env: SidecarHarness) -> None:
    browser = env.new_browser()
    await env.sign_in(browser, CORP)
    await browser.once(env.websso(CORP), **forged_headers())
    found = env.echo.last_headers("HTTP_OIDC", "HTTP_MELLON", "HTTP_X_BADGE")
    assert "forged" not in found.values()
    assert found["HTTP_MELLON_IDP"] == env.idp.entity(CORP)
    assert found["HTTP_MELLON_GROUPS"] == "eng;ops"
    assert not any(name.startswith(("HTTP_OIDC", "HTTP_X_BADGE")) for name in found)


@pytest.mark.case("S3")
@pytest.mark.parametrize("name", [ACME, CORP])
async def test_claim_with_a_line_break_cannot_inject_headers(env: SidecarHarness, name: str) -> None:
    """Otherwise one provider could impersonate another."""
    realm = env.idp.realm(name)
    realm.users += (User("mallory", ("eng\r\nX-Evil: yes\r\n\r\nGET /evil HTTP/1.1\r\nX-Evil: yes",)),)
    before = len(env.echo.requests)
    await env.sign_in(env.new_browser(), name, "mallory")
    for line, headers in env.echo.requests[before:]:
        assert "evil" not in line
        assert not any(key.lower() == "x-evil" for key, _ in headers)
        assert [(key, value) for key, value in headers if not value.isprintable()] == []


@pytest.mark.case("S3", "B25")
async def test_session_or_token_of_another_provider_or_client_is_refused(env: SidecarHarness) -> None:
    browser = env.new_browser()
    await env.sign_in(browser, BETA)
    before = len(env.echo.requests)
    page = await browser.open(env.websso(ACME))
    assert (page.form is not None and "username" in page.form.fields, len(env.echo.requests)) == (True, before)
    for token in (env.idp.token(ACME, "alice", "other"), env.idp.token(BETA, "bob", "cli")):
        assert (await env.bearer(token)).status == 401
    assert (await env.bearer(env.idp.token(BETA, "bob", "cli"), BETA)).status == 401
    assert len(env.echo.requests) == before


@pytest.mark.case("B21")
def test_sixty_kilobytes_of_headers_pass(env: SidecarHarness) -> None:
    """Session cookies and the claims of a user with many groups are this large."""
    many = {f"X-Large-{i}": "x" * 6000 for i in range(10)}
    assert request_sidecar("/v3", {"Host": "x", **many})[0] == 200
    assert sum(map(len, env.echo.last_headers("HTTP_X_LARGE").values())) == 60_000
    assert request_sidecar("/v3", {"Host": "x", "Cookie": "a=" + "b" * 65_000})[0] == 200
    assert env.echo.last_headers("HTTP_COOKIE") == {}


@pytest.mark.case("B26")
async def test_redirects_go_only_to_allowed_urls(env: SidecarHarness) -> None:
    redirect = f"{env.base}/v3/OS-FEDERATION/redirect_uri"
    lures = ("https://evil.test/", f"{env.base}.evil.test/", "https://dash.example.test.evil/auth/websso/",
             "https://dashXexample.test/auth/websso/", "https://dash.example.test/auth/websso/x", "//evil.test/")  # fmt: skip
    for lure in lures:
        for query in ({"logout": lure}, {"iss": env.idp.issuer(ACME), "target_link_uri": lure}):
            browser = env.new_browser()
            page = await browser.once(str(URL(redirect).with_query(query)))
            assert "Location" not in page.headers, (lure, query)
    browser = env.new_browser()
    page = await browser.once(str(URL(redirect).with_query({"logout": DASHBOARD})))
    assert page.headers["Location"] == DASHBOARD


async def test_unfinished_logins_leave_at_most_seven_cookies(env: SidecarHarness) -> None:
    browser = env.new_browser()
    for _ in range(12):
        await browser.open(env.websso(ACME))
    assert len(browser.cookies("mod_auth_openidc_state")) <= 7


@pytest.mark.case("K22")
def test_saml_paths_fail_closed_without_the_saml_pod(env: SidecarHarness, tmp_path: Path) -> None:
    address = "127.0.55.51"
    files = {
        f"{CONFIG}/{name}": content
        for name, content in files_by_path(env.projection.files, env.projection.mounts).items()
    }
    with sidecar(tmp_path, files, env.echo.path, address=address):
        before = len(env.echo.requests)
        for trick in PATH_VARIANTS.values():
            for path in (*protected(CORP, "mapped"), "/v3/auth/OS-FEDERATION/websso/mapped"):
                assert request_sidecar(trick(path), {"Host": "x", **forged_headers()}, address=address)[0] in (
                    403,
                    500,
                    502,
                    503,
                ), path
        assert len(env.echo.requests) == before
        assert request_sidecar("/v3", {"Host": "x"}, address=address)[0] == 200
        assert (
            request_sidecar(protected(ACME, "openid")[1], {"Host": "x", "Accept": "text/html"}, address=address)[0]
            == 302
        )


@pytest.mark.case("C19")
def test_sidecar_retries_keystone_right_after_a_failed_connection(env: SidecarHarness, tmp_path: Path) -> None:
    """Connections fail while a pod starts, or when Keystone's backlog is full."""
    address = "127.0.55.52"
    files = {
        f"{CONFIG}/{name}": content
        for name, content in files_by_path(env.projection.files, env.projection.mounts).items()
    }
    (tmp_path / "run").mkdir()
    socket = tmp_path / "run" / "keystone.sock"
    with sidecar(tmp_path, files, socket, address=address):
        assert request_sidecar("/v3", {"Host": "x"}, address=address)[0] == 503
        with echo(socket):
            assert request_sidecar("/v3", {"Host": "x"}, address=address)[0] == 200


async def test_successful_logins_log_no_module_warnings(env: SidecarHarness) -> None:
    """A warning per request would hide real problems."""
    before = len(env.log.read_bytes())
    for name in (ACME, BETA):
        browser = env.new_browser()
        assert (await env.sign_in(browser, name)).status == 200
        await browser.once(env.websso(name))
    assert (await env.bearer(env.idp.token(ACME, "alice", "cli"))).status == 200
    written = env.log.read_bytes()[before:].decode(errors="replace")
    assert [line for line in written.splitlines() if "auth_openidc" in line] == []


@pytest.mark.case("P2", "K21")
async def test_neither_tokens_nor_secrets_are_logged(env: SidecarHarness) -> None:
    tokens = [env.idp.token(ACME, "alice", client) for client in ("cli", "other")]
    for token in tokens:
        await env.bearer(token)
    content = env.log.read_text(errors="replace")
    assert not any(part in content for token in tokens for part in token.split(".")[1:])
    assert "keystone-secret" not in content
    assert "p${PATH}" not in content


@pytest.mark.case("P2")
def test_projection_repr_has_no_secret(env: SidecarHarness) -> None:
    shown = repr(env.projection)
    assert "p${PATH}" not in shown
    assert "PRIVATE KEY" not in shown
    assert json.dumps(shown)
