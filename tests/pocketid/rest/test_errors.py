"""REST errors: classified by code and then status, with bounded, stable messages that do not echo the request."""

from datetime import UTC, datetime, timedelta
from email.utils import format_datetime
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.fakes.pocketid import Fake

from moorage.core.remote_errors import MAX_MESSAGE_LENGTH, redact
from moorage.core.secret import SecretText
from moorage.http.client import Calls
from moorage.pocketid.rest.client import PocketID
from moorage.pocketid.rest.errors import (
    AlreadyExists,
    FieldFault,
    Forbidden,
    InvalidResponse,
    LogoRefused,
    NoSuchRoute,
    NotFound,
    PocketIDError,
    RateLimited,
    Refused,
    ServerFailed,
    Unauthorized,
    Unreachable,
    error_of,
)
from moorage.pocketid.rest.requests import Server

REQUEST = "PUT /api/x"


@pytest.mark.case("PIDC7")
@pytest.mark.parametrize(
    ("status", "code", "kind"),
    [
        (500, "not_found", NotFound),
        (400, "user_not_found", NotFound),
        (404, "image_not_found", NotFound),
        (400, "client_id_already_exists", AlreadyExists),
        (400, "already_in_use", AlreadyExists),
        (409, "taken", AlreadyExists),
        (409, "", InvalidResponse),
        (404, "validation_failed", Refused),
        (400, "invalid_request_body", Refused),
        (418, "brewing", Refused),
        (413, "", InvalidResponse),
        (403, "", InvalidResponse),
        (400, "not_signed_in", Unauthorized),
        (401, "", Unauthorized),
        (404, "forbidden", Forbidden),
        (403, "user_disabled", Forbidden),
        (403, "ldap_user_group_update", Forbidden),
        (200 + 203, "anything", Forbidden),
        (500, "rate_limited", RateLimited),
        (429, "", RateLimited),
        (422, "logo_download_failed", LogoRefused),
        (400, "logo_too_large", LogoRefused),
        (400, "internal_error", ServerFailed),
        (503, "", ServerFailed),
        (408, "", ServerFailed),
        (404, "", NoSuchRoute),
        (404, "thing_not_found", NotFound),
        (404, "<b>", NoSuchRoute),
    ],
)
def test_the_code_decides_before_the_status(status: int, code: str, kind: type[PocketIDError]) -> None:
    error = error_of(REQUEST, status, {"error": "said", "code": code, "request_id": "1"} if code else None)
    assert type(error) is kind
    assert error.status == status


@pytest.mark.parametrize(("status", "code"), [(404, "not_found"), (409, "already_in_use"), (403, "forbidden")])
def test_a_gateways_json_is_no_envelope(status: int, code: str) -> None:
    assert isinstance(error_of(REQUEST, status, {"error": "No route", "code": code}), InvalidResponse)


def test_a_refused_logo_field_is_a_refused_logo() -> None:
    def refusal(*fields: str) -> PocketIDError:
        listed = [{"field": name, "code": "invalid_value"} for name in fields]
        return error_of(REQUEST, 400, {"code": "validation_failed", "request_id": "1", "details": {"fields": listed}})

    assert type(refusal("logoUrl")) is LogoRefused
    assert type(refusal("darkLogoUrl")) is LogoRefused
    assert type(refusal("logoUrl", "name")) is Refused
    assert type(refusal()) is Refused


def test_message_has_only_field_names_and_codes() -> None:
    fields = [
        {"field": "callbackURLs[0]", "code": "callback_url_pattern", "message": "not https://secret.example"},
        {"field": "a b"},
        5,
    ]
    error = error_of(
        REQUEST, 400, {"error": "x", "code": "validation_failed", "request_id": "1", "details": {"fields": fields}}
    )
    assert isinstance(error, Refused)
    assert error.fields == (FieldFault("callbackURLs[0]", "callback_url_pattern"), FieldFault("?", "?"))
    assert (
        str(error)
        == f"{REQUEST}: Pocket-ID answered 400 validation_failed: callbackURLs[0] (callback_url_pattern), ? (?);"
        " correct these fields in the resource"
    )


def test_message_omits_the_request_id() -> None:
    errors = [error_of(REQUEST, 400, {"error": "No", "code": "x", "request_id": str(number)}) for number in range(2)]
    assert str(errors[0]) == str(errors[1])


_JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=30),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(
            st.sampled_from(["code", "error", "details", "fields", "field"]) | st.text(max_size=8), inner, max_size=4
        )
    ),
    max_leaves=12,
)


@given(st.integers(400, 599), _JSON)
def test_any_error_body_gives_one_bounded_line(status: int, body: Any) -> None:
    text = str(error_of(REQUEST, status, body))
    assert "\n" not in text
    assert len(text) < 8 * 200 + MAX_MESSAGE_LENGTH


_WORD = st.text("abc \n", max_size=30)


@given(st.text("abc", min_size=1, max_size=4), _WORD, _WORD)
def test_redact_removes_every_occurrence(secret: str, before: str, after: str) -> None:
    assert secret not in redact(f"{before}{secret}{after}", {secret})


# --- over HTTP


@pytest.mark.case("PIDC8", "PIDX15")
async def test_rate_limit_carries_retry_after(fake: Fake, pocketid: PocketID) -> None:
    fake.faults.add("rate_limit", times=3, retry_after="7")
    for _ in range(3):
        with pytest.raises(RateLimited) as limited:
            await pocketid.list_oidc_clients()
        assert limited.value.retry_after == 7.0
    assert await pocketid.list_oidc_clients() == ()
    fake.faults.add("rate_limit", retry_after=format_datetime(datetime.now(UTC) + timedelta(seconds=60), usegmt=True))
    with pytest.raises(RateLimited) as dated:
        await pocketid.list_oidc_clients()
    assert 50 < dated.value.retry_after <= 60
    fake.faults.add("rate_limit", retry_after="soon")
    with pytest.raises(RateLimited) as unclear:
        await pocketid.list_oidc_clients()
    assert unclear.value.retry_after == 0.0


@pytest.mark.case("PIDX3")
@pytest.mark.parametrize("kind", ["drop_before", "drop_after"])
async def test_dropped_connection_is_unreachable_whether_or_not_committed(
    fake: Fake, pocketid: PocketID, kind: str
) -> None:
    before = (await pocketid.create_oidc_client({"id": "app", "name": "app"})).client.secrets
    fake.faults.add(kind, method="POST")  # type: ignore[arg-type]
    with pytest.raises(Unreachable):
        await pocketid.create_oidc_client_secret("app")
    assert len((await pocketid.get_oidc_client("app")).secrets) - len(before) == (kind == "drop_after")


async def test_a_redirect_is_not_followed(fake: Fake, pocketid: PocketID) -> None:
    fake.faults.add("redirect")
    with pytest.raises(InvalidResponse, match="redirect"):
        await pocketid.get_oidc_client("app")
    assert len(fake.journal.entries) == 1


async def test_html_page_is_an_invalid_response(fake: Fake, pocketid: PocketID) -> None:
    fake.faults.add("page")
    with pytest.raises(InvalidResponse, match="not JSON"):
        await pocketid.get_oidc_client("app")


async def test_unknown_route_is_not_a_missing_object(http: Calls, pocketid: PocketID) -> None:
    """Otherwise a wrong URL would look as if everything had been deleted."""
    lost = PocketID(http, Server(f"{pocketid.url}/elsewhere", SecretText("key")))
    with pytest.raises(InvalidResponse, match="no such route"):
        await lost.delete_oidc_client("app")


async def test_refused_connection_is_unreachable(http: Calls) -> None:
    nowhere = PocketID(http, Server("http://127.0.0.1:9", SecretText("key")))
    with pytest.raises(Unreachable, match=r"cannot connect to 127\.0\.0\.1:9"):
        await nowhere.get_current_version()


@pytest.mark.parametrize("url", ["", "nothing", "http://", "http://[::1", "ftp://a.example", "http://a.example:99999"])
async def test_invalid_url_is_an_invalid_response(http: Calls, url: str) -> None:
    with pytest.raises(InvalidResponse, match="not an http or https URL"):
        await PocketID(http, Server(url, SecretText("key"))).get_current_version()


@pytest.mark.parametrize("key", ["", "key-with-line-end\n", "schlüssel-0123456789"])
async def test_key_invalid_in_a_header_is_reported_without_its_value(pocketid: PocketID, http: Calls, key: str) -> None:
    with pytest.raises(InvalidResponse, match="API key") as raised:
        await PocketID(http, Server(pocketid.url, SecretText(key))).get_current_version()
    assert not key or key.strip() not in str(raised.value)


async def test_rejected_key_is_retried_only_on_first_use(fake: Fake, pocketid: PocketID) -> None:
    fake.api_key = "rotated-key-0123456789"
    with pytest.raises(Unauthorized):
        await pocketid.get_current_version()
    assert pocketid.calls["get_current_version"] == 2
    fake.api_key = "fake-static-api-key-0123456789"
    await pocketid.get_current_version()
    fake.api_key = "rotated-key-0123456789"
    with pytest.raises(Unauthorized):
        await pocketid.get_current_version()
    assert pocketid.calls["get_current_version"] == 4


async def test_unanswered_request_times_out(fake: Fake, pocketid: PocketID, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("moorage.pocketid.rest.requests.TIMEOUT", 0.1)
    held = fake.faults.add("hold")
    with pytest.raises(Unreachable, match="in time"):
        await pocketid.get_oidc_client("app")
    held.release()


async def test_oversized_response_is_rejected(fake: Fake, pocketid: PocketID, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("moorage.http.client.RESPONSE_LIMIT", 100)
    with pytest.raises(InvalidResponse, match="larger than 100 bytes"):
        await pocketid.create_oidc_client({"name": "n", "callbackURLs": ["https://a.example/" + "x" * 200]})
