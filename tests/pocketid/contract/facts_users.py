"""Replay scripts for the recordings of groups, users, configuration and rate limits (10, 11 and 17 to 19)."""

import asyncio
from typing import Any

from tests.fakes.pocketid.jose import claims_of, unb64
from tests.pocketid.contract.replay import Replay, before, fact

_USERS, _GROUPS = "/api/users", "/api/user-groups"


async def _members(replayer: Replay, ids: list[str]) -> Any:
    reply = await replayer.send("PUT", f"{_GROUPS}/{replayer.names.values['<id1>']}/users", json={"userIds": ids})
    return {"status": reply.status, "members": [row["username"] for row in reply.json["users"]]}


@fact("10-user-groups", 28)
async def unknown_members(replayer: Replay) -> Any:
    return await _members(replayer, [replayer.names.values["<id3>"], "nope"])


@fact("10-user-groups", 30)
async def no_members(replayer: Replay) -> Any:
    return await _members(replayer, [])


@before("10-user-groups", 32)
async def one_member(replayer: Replay) -> None:
    await _members(replayer, [replayer.names.values["<id2>"]])


@before("11-users", 24)
async def rich_user(replayer: Replay) -> None:
    whole = {
        "username": "rich",
        "email": "rich@example.com",
        "firstName": "R",
        "lastName": "R",
        "displayName": "R",
        "isAdmin": True,
        "disabled": True,
        "locale": "en",
        "emailVerified": True,
    }
    replayer.names.values["<id8>"] = (await replayer.call("POST", _USERS, whole))["id"]


def _ann(replayer: Replay) -> str:
    return replayer.names.values["<id1>"]


@fact("11-users", 34, 35, 36, 37, 38, 39, 40, 42, 43, 45, 46)
async def login_codes(replayer: Replay) -> Any:
    params = replayer.line["fact"]["request"]
    reply = await replayer.send("POST", f"{_USERS}/{_ann(replayer)}/one-time-access-token", json=params)
    token = reply.json["token"]
    if params.get("ttl") == "60m":
        replayer.names.values["<login code of 12>"] = token
    plain = token.isascii() and token.isalnum()
    return {
        "request": params,
        "status": reply.status,
        "members": sorted(reply.json),
        "tokenLength": len(token),
        "alphanumeric": plain,
    }


@fact("11-users", 57)
async def session_as_bearer(replayer: Replay) -> Any:
    replayer.bearer = await replayer.log_in(_ann(replayer))
    reply = await replayer.send("GET", f"{_USERS}/me", auth="bearer")
    return {"status": reply.status, "username": reply.json["username"]}


@fact("11-users", 58)
async def session_as_cookie(replayer: Replay) -> Any:
    reply = await replayer.send(
        "GET", f"{_USERS}/me", auth="none", headers={"Cookie": f"access_token={replayer.bearer}"}
    )
    return {"status": reply.status, "username": reply.json["username"]}


@fact("11-users", 59)
async def session_token(replayer: Replay) -> Any:
    header = unb64(replayer.bearer.split(".")[0]).decode()
    claims = claims_of(replayer.bearer)
    life = (claims["exp"] - claims["iat"]) // 60
    return {"alg": "RS256" if '"RS256"' in header else header, "claims": sorted(claims), "lifetimeMinutes": life}


@fact("11-users", 61)
async def own_api_key(replayer: Replay) -> Any:
    body = {"name": "abc", "expiresAt": "2099-01-01T00:00:00Z"}
    reply = await replayer.send("POST", "/api/api-keys", auth="bearer", json=body)
    replayer.other_key = reply.json["token"]
    assert len(replayer.other_key) == 32
    return {"status": reply.status, "response": reply.json | {"token": "<api key of 32>"}}


@fact("11-users", 66)
async def session_of_a_disabled_user(replayer: Replay) -> Any:
    reply = await replayer.send("GET", f"{_USERS}/me", auth="bearer")
    return {"status": reply.status, "code": reply.json["code"]}


@fact("11-users", 67)
async def code_for_a_disabled_user(replayer: Replay) -> Any:
    reply = await replayer.send("POST", f"{_USERS}/{_ann(replayer)}/one-time-access-token", json={"ttl": "60m"})
    replayer.names.values["<its code>"] = reply.json["token"]
    return {"status": reply.status}


@fact("11-users", 68)
async def its_exchange(replayer: Replay) -> Any:
    reply = await replayer.send(
        "POST", f"/api/one-time-access-token/{replayer.names.values['<its code>']}", auth="none"
    )
    return {"status": reply.status, "code": reply.json["code"]}


# --- setup and configuration


@before("17-setup", 1)
async def first_use(replayer: Replay) -> None:
    await replayer.call("GET", "/api/version/current")


@fact("17-setup", 3)
async def session_of_the_setup_user(replayer: Replay) -> Any:
    assert replayer.last is not None
    session = replayer.last.headers["Set-Cookie"].split(";")[0].partition("=")[2]
    reply = await replayer.send("GET", _USERS, auth="none", headers={"Authorization": f"Bearer {session}"})
    return {"status": reply.status}


async def _configuration(replayer: Replay) -> dict[str, str]:
    return {row["key"]: row["value"] for row in await replayer.call("GET", "/api/application-configuration/all")}


@fact("17-setup", 5)
async def configuration_with_one_key(replayer: Replay) -> Any:
    reply = await replayer.send("PUT", "/api/application-configuration", json={"appName": "New name"})
    fields = [item["field"] for item in reply.json["details"]["fields"]]
    return {"status": reply.status, "code": reply.json["code"], "requiredFields": fields}


@fact("17-setup", 6)
async def configuration_with_every_key(replayer: Replay) -> Any:
    whole = await _configuration(replayer) | {"appName": "New name"}
    reply = await replayer.send("PUT", "/api/application-configuration", json=whole)
    shape = "array of {key,type,value}" if sorted(reply.json[0]) == ["key", "type", "value"] else "another"
    return {"status": reply.status, "answer": shape, "note": replayer.line["fact"]["note"]}


@fact("17-setup", 7)
async def configuration_afterwards(replayer: Replay) -> Any:
    return {"value": [(await _configuration(replayer))["appName"]]}


@before("18-rate-limit", 1)
async def five_exchanges(replayer: Replay) -> None:
    for _ in range(5):
        assert (await replayer.send("POST", "/api/one-time-access-token/abcdef", auth="none")).status == 401


@fact("18-rate-limit", 2)
async def many_requests(replayer: Replay) -> Any:
    now = replayer.fake.limiter.clock()
    replayer.fake.limiter.clock = lambda: now  # or a slow machine would stay under the limit
    replies = await asyncio.gather(*[replayer.send("GET", "/api/version/current") for _ in range(480)])
    return {"statusesSeen": sorted({reply.status for reply in replies})}


@fact("19-env-config", 1)
async def configuration_of_the_environment(replayer: Replay) -> Any:
    replayer.fake.ui_config_disabled = True
    reply = await replayer.send("PUT", "/api/application-configuration", json=await _configuration(replayer))
    return {"status": reply.status, "code": reply.json["code"]}
