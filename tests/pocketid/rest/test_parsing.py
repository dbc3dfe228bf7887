"""Parsing responses: timestamps, versions and malformed bodies."""

from contextlib import suppress
from datetime import UTC, datetime, timedelta, timezone
from typing import Any

import pytest
from hypothesis import given
from hypothesis import strategies as st

from moorage.pocketid.rest import parsing
from moorage.pocketid.rest.errors import InvalidResponse
from moorage.pocketid.rest.fields import time_of
from moorage.pocketid.rest.parsing import client_of, created_client_of, created_secret_of
from moorage.pocketid.rest.version import Feature, Support, Version, dropped


@given(st.integers(100_000, 7_000_000_000_000_000), st.integers(1, 9), st.integers(-14 * 60, 14 * 60))
def test_times_with_any_fraction_and_offset_are_read(micros: int, digits: int, minutes: int) -> None:
    zone = timezone(timedelta(minutes=minutes))
    local = (datetime(1970, 1, 2, tzinfo=UTC) + timedelta(microseconds=micros)).astimezone(zone)
    sign = "-" if minutes < 0 else "+"
    fraction = f"{local.microsecond:06}999"[:digits]
    text = f"{local:%Y-%m-%dT%H:%M:%S}.{fraction}{sign}{abs(minutes) // 60:02}:{abs(minutes) % 60:02}"
    read = time_of(text)
    assert read is not None
    assert read.utcoffset() == timedelta(minutes=minutes)
    assert abs(read - local) <= timedelta(microseconds=10 ** max(0, 6 - digits))


@pytest.mark.parametrize(
    "text",
    [None, 5, "", "2040-01-01", "2040-01-01T00:00:00", "tomorrow", "2040-13-01T00:00:00Z", "2040-01-01T00:00:00+99:99"],
)
def test_invalid_time_parses_as_none(text: Any) -> None:
    assert time_of(text) is None


_JSON = st.recursive(
    st.none() | st.booleans() | st.integers() | st.text(max_size=5),
    lambda inner: (
        st.lists(inner, max_size=3)
        | st.dictionaries(
            st.sampled_from(
                [
                    "id",
                    "name",
                    "secret",
                    "createdAt",
                    "credentials",
                    "secrets",
                    "data",
                    "api",
                    "apiKey",
                    "token",
                    "resource",
                    "users",
                    "permissions",
                    "allowedUserGroups",
                    "username",
                    "customClaims",
                    "key",
                    "value",
                    "endpoint",
                ]
            ),
            inner,
            max_size=6,
        )
    ),
    max_leaves=15,
)
_READERS = [
    parsing.access_of,
    parsing.api_of,
    parsing.api_key_of,
    parsing.claims_of,
    parsing.client_of,
    parsing.grant_of,
    parsing.group_of,
    parsing.holder_of,
    parsing.created_api_key_of,
    parsing.created_client_of,
    parsing.created_secret_of,
    parsing.scim_provider_of,
    parsing.user_of,
]


@pytest.mark.slow
@given(st.sampled_from(_READERS), _JSON)
def test_any_json_parses_or_raises_invalid_response(reader: Any, answer: Any) -> None:
    with suppress(InvalidResponse):
        reader(answer)


def test_created_secret_may_be_a_plain_string() -> None:
    listed = {"id": "s", "prefix": "abcd", "createdAt": "2040-01-01T00:00:00Z", "isActive": True}
    created = created_client_of({"id": "app", "createdSecret": "abcdefgh", "credentials": {"secrets": [listed]}})
    assert created.secret is not None
    assert (created.secret.value.reveal(), created.secret.secret.id) == ("abcdefgh", "s")
    assert "createdSecret" not in created.client.raw


def test_secret_without_a_value_is_an_invalid_response() -> None:
    with pytest.raises(InvalidResponse):
        created_secret_of({"id": "s", "secret": "", "createdAt": "2040-01-01T00:00:00Z"})


def test_absent_groups_differ_from_empty_groups() -> None:
    assert client_of({"id": "app"}).groups is None
    assert client_of({"id": "app", "allowedUserGroups": []}).groups == ()


# --- versions


@pytest.mark.parametrize(
    ("text", "number", "supported"),
    [
        ("2.14.0", (2, 14, 0), True),
        ("v2.17", (2, 17, 0), True),
        ("2.15.0-rc.1", (2, 15, 0), True),
        ("2.13.9", (2, 13, 9), False),
        ("3.0.0", (3, 0, 0), True),
        ("4.0.0", (4, 0, 0), False),
        ("unknown", None, True),
        ("", None, True),
        ("2", None, True),
        ("9" * 50, None, True),
    ],
)
def test_versions_are_parsed_and_checked_for_support(
    text: str, number: tuple[int, int, int] | None, supported: bool
) -> None:
    version = Version.of(text)
    assert (version.number, version.is_supported) == (number, supported)


@pytest.mark.parametrize(
    ("text", "answers"),
    [
        ("2.14.3", (Support.NO, Support.NO)), ("2.15.0", (Support.YES, Support.NO)),
        ("2.17.0", (Support.YES, Support.YES)), ("unknown", (Support.BY_READBACK,) * 2),
    ],
)  # fmt: skip
def test_feature_support_follows_the_version(text: str, answers: tuple[Support, ...]) -> None:
    features = (Feature.PUBLIC_KEYS, Feature.BACKCHANNEL_LOGOUT)
    assert tuple(Version.of(text).supports(feature) for feature in features) == answers


def test_only_non_empty_fields_count_as_dropped() -> None:
    sent = {
        "a": "",
        "b": None,
        "c": False,
        "d": [],
        "e": 0,
        "f": "x",
        "g": {"h": "y", "i": ""},
        "logoUrl": "https://a.example/l",
    }
    assert dropped(sent, {"g": {}}) == ("f", "g.h")
    assert dropped({"l": [{"m": 1}, {"m": 2}]}, {"l": [{"m": 1}, {}]}) == ("l[1].m",)
    assert dropped({"n": "old"}, {"n": "new"}) == ()


def test_parse_errors_name_the_field_but_not_its_value() -> None:
    with pytest.raises(InvalidResponse) as raised:
        client_of({"id": "app", "credentials": {"secrets": [{"id": "s", "createdAt": "hunter2"}]}})
    assert "secrets.0.createdAt" in str(raised.value)
    assert "hunter2" not in str(raised.value)
    assert raised.value.__context__ is None


def test_missing_and_null_optional_fields_read_as_empty() -> None:
    secret = {"id": "s", "createdAt": "2040-01-01T00:00:00Z"}
    client = client_of({"id": "app", "name": None, "credentials": {"secrets": [secret]}})
    assert (client.name, client.has_logo, client.secrets[0].prefix) == ("", False, "")
    assert parsing.user_of({"id": "u", "username": "ada", "customClaims": None}).claims == ()
    assert parsing.scim_provider_of({"id": "p", "endpoint": "e"}).token is None
