"""The names in a grant, the filters by name and status, and the order by age."""

from urllib.parse import quote

import pytest
from tests.delegation.harness import running_service
from tests.delegation.static_keystone import STATIC_CLOUD, StaticKeystone, static_user

from moorage.delegation.grants import search
from moorage.delegation.grants.sweep import sweep_grants


@pytest.fixture
async def service(tmp_path):
    async with running_service(STATIC_CLOUD, tmp_path, facts=StaticKeystone()) as service:
        await service.register()
        yield service


async def test_the_sweep_names_the_grants_of_older_releases(service):
    grant = await service.grant(static_user("alice"))
    assert (grant["grantor_name"], grant["project_name"]) == ("user", "project")
    await service.ctx.grants.record_names(await service.ctx.grants.get(grant["id"]), None, None)

    await sweep_grants(service.ctx)

    assert (await service.show(grant, token="alice"))["service_grant"] == grant


@pytest.mark.parametrize(
    ("query", "expected"),
    [
        ("grantor_name=USER&project_name=project", ["aodh", "heat"]),
        ("grantor_name=other", []),
        ("project_name=other", []),
        ("project_name=%C2%A0project", ["aodh", "heat"]),
        ("grantor_name=renamed&named_ids=other,alice", ["aodh", "heat"]),
        ("grantor_name=renamed&named_ids=bob", []),
        ("grantee_name=Aodh", ["aodh"]),
        ("status=active", ["heat"]),
        ("status=paused", ["aodh"]),
        ("status=disabled", []),
    ],
)
async def test_filters_select_among_the_callers_grants(service, query, expected):
    await service.register("aodh")
    for user, client in (("alice", "heat"), ("alice", "aodh"), ("bob", "heat")):
        await service.grant(static_user(user), client)
    await service.update("aodh", enabled=False)

    response = await service.request("GET", f"/v4/service-grants?{query}", token="alice")

    assert sorted(grant["grantee_name"] for grant in response["service_grants"]) == expected


@pytest.mark.parametrize(
    "text",
    [
        "10\u00a0GB",
        "a\u3000b",
        "\U0001f469\u200d\U0001f4bb",
        "\u0645\u06cc\u200c\u0631\u0648\u0645",
        "\U0001f3f4\U000e0067\U000e0062\U000e0073\U000e0063\U000e0074\U000e007f",
        "blank\u2800",
    ],
    ids=ascii,
)
async def test_free_text_may_have_any_space_or_joiner(service, text):
    assert (await service.update(description=text, delegation={"display_name": text})).status == 200
    await service.grant(static_user("alice"), description=text)

    response = await service.request("GET", f"/v4/service-grants?grantee_name={quote(text)}", token="alice")

    assert [(grant["description"], grant["grantee_name"]) for grant in response["service_grants"]] == [(text, text)]


@pytest.mark.parametrize("character", "\x00\t\n\x1b\x85\u200b\u200f\u2028\u202e\u2066\U000e0067", ids=ascii)
async def test_free_text_has_no_controls_or_bidirectional_marks(service, character):
    text = f"a{character}b"
    responses = [
        await service.create_grant(static_user("alice"), description=text),
        await service.update(description=text),
        await service.update(delegation={"display_name": text}),
    ]

    assert [response.error for response in responses] == [(400, "invalid_request")] * 3


async def test_the_newest_grants_come_first_on_request(service, advance):
    async def page(url):
        response = await service.request("GET", url.removeprefix(service.public), token="alice")
        return [grant["id"] for grant in response["service_grants"]], response["links"]

    grants = []
    for _ in range(8):
        advance(2)
        grants.insert(0, await service.grant(static_user("alice")))
        await service.grant(static_user("bob"))
    ids = [grant["id"] for grant in grants]

    first, links = await page("/v4/service-grants?sort=newest&limit=3")
    await service.delete(grants[2], token="alice")  # the marker outlives its grant
    second, links = await page(links["next"])
    third, links = await page(links["next"])

    assert (first + second + third, links["next"]) == (ids, None)
    assert (await page(links["previous"]))[0] == second


@pytest.mark.parametrize("sort", ["id", "newest"])
@pytest.mark.parametrize("count", [50, 60])
async def test_a_sparse_filter_continues_after_a_short_page(service, monkeypatch, sort, count):
    monkeypatch.setattr(search, "_MAX_EXAMINED", 50)
    for _ in range(count):
        await service.grant(static_user("alice"))

    first = await service.request("GET", f"/v4/service-grants?sort={sort}&limit=3&status=paused", token="alice")
    url = first["links"]["next"].removeprefix(service.public).replace("paused", "active").replace("limit=3", "limit=20")
    rest = await service.request("GET", url, token="alice")

    assert first["service_grants"] == []
    assert (len(rest["service_grants"]), rest["links"]["next"]) == (count - 50, None)
