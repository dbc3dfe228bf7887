"""Replay scripts for the recordings of APIs, SCIM and metadata-document clients (12, 13 and 15)."""

from typing import Any

from tests.fakes.pocketid.jose import claims_of
from tests.pocketid.contract.replay import Replay, before, fact

_APIS, _FILE = "/api/apis", "12-apis"
_CIMD = "https://app.example/client.json"


def _orders(replayer: Replay) -> str:
    return replayer.names.values["<id1>"]


async def _named(replayer: Replay, resource: str) -> Any:
    rows = (await replayer.call("GET", f"{_APIS}?pagination%5Blimit%5D=100"))["data"]
    return next(row for row in rows if row["resource"] == resource)


async def _permissions(replayer: Replay, api: str, keys: list[str] | None) -> Any:
    expected = None if keys is None else [{"key": key, "name": "n"} for key in keys]
    return await replayer.send("PUT", f"{_APIS}/{api}/permissions", json={"permissions": expected})


async def _grants(replayer: Replay, client: str) -> Any:
    return await replayer.call("GET", f"/api/api-access/{client}/apis")


async def _grant(replayer: Replay, api: str, client: str, user: list[str] | None, own: list[str] | None) -> None:
    """Grant permissions per flow. None means no access in that flow."""
    body = {
        "userDelegatedAccess": user is not None,
        "clientAccess": own is not None,
        "userDelegatedPermissionIds": user or [],
        "clientPermissionIds": own or [],
    }
    await replayer.call("PUT", f"{_APIS}/{api}/clients/{client}", body)


@fact(_FILE, 50)
async def permissions_after_refusals(replayer: Replay) -> Any:
    stored = (await replayer.call("GET", f"{_APIS}/{_orders(replayer)}"))["permissions"]
    return {"keys": sorted(item["key"] for item in stored)}


@fact(_FILE, 52)
async def free_keys(replayer: Replay) -> Any:
    api = (await _named(replayer, "https://z.example"))["id"]
    reply = await _permissions(replayer, api, ["sub", "aud", "email_x"])
    return {"status": reply.status, "stored": sorted(item["key"] for item in reply.json["permissions"])}


@fact(_FILE, 53)
async def order_of_new_permissions(replayer: Replay) -> Any:
    orders, kept = [], True
    for number in range(3):
        api = (await replayer.call("POST", _APIS, {"name": "o", "resource": f"https://order{number}.example"}))["id"]
        put = (await _permissions(replayer, api, [f"k{key}" for key in range(12)])).json["permissions"]
        kept = kept and put == (await replayer.call("GET", f"{_APIS}/{api}"))["permissions"]
        orders.append([item["key"] for item in put])
        await replayer.send("DELETE", f"{_APIS}/{api}")
    return {"sameForAllThree": orders[0] == orders[1] == orders[2], "getEqualsPut": kept}


@before(_FILE, 55)
async def id_of_the_second_api(replayer: Replay) -> None:
    replayer.names.values["<id5>"] = (await _named(replayer, "https://b.example"))["id"]


@fact(_FILE, 56)
async def many_permissions(replayer: Replay) -> Any:
    reply = await _permissions(replayer, replayer.names.values["<id5>"], [f"k{number}" for number in range(120)])
    return {"status": reply.status, "stored": len(reply.json["permissions"])}


@fact(_FILE, 57)
async def null_permissions(replayer: Replay) -> Any:
    reply = await _permissions(replayer, replayer.names.values["<id5>"], None)
    return {"status": reply.status, "left": len(reply.json["permissions"])}


@fact(_FILE, 58)
async def a_key_again(replayer: Replay) -> Any:
    api = replayer.names.values["<id5>"]
    first = (await _permissions(replayer, api, ["orders:read"])).json["permissions"][0]["id"]
    await _permissions(replayer, api, [])
    reply = await _permissions(replayer, api, ["orders:read"])
    replayer.names.values["<id7>"] = reply.json["permissions"][0]["id"]
    return {"status": reply.status, "newId": replayer.names.values["<id7>"] != first}


@fact(_FILE, 76)
async def grants_of_a_public_client(replayer: Replay) -> Any:
    rows = await _grants(replayer, "pub")
    return {"apis": [row["api"]["name"] for row in rows], "clientAccess": [row["clientAccess"] for row in rows]}


@fact(_FILE, 82)
async def order_of_grants(replayer: Replay) -> Any:
    return {"names": [row["api"]["name"] for row in await _grants(replayer, "app")]}


async def _of_orders(replayer: Replay) -> Any:
    return [row for row in await _grants(replayer, "app") if row["api"]["id"] == _orders(replayer)]


@fact(_FILE, 83)
async def a_permission_goes(replayer: Replay) -> Any:
    await _permissions(replayer, _orders(replayer), ["orders:read", "orders:write"])
    row = (await _of_orders(replayer))[0]
    keys = {item["id"]: item["key"] for item in row["api"]["permissions"]}
    return {
        "userDelegated": [keys[id] for id in row["userDelegatedPermissionIds"]],
        "client": [keys[id] for id in row["clientPermissionIds"]],
        "access": [row["userDelegatedAccess"], row["clientAccess"]],
    }


async def _access(replayer: Replay) -> Any:
    rows = await _of_orders(replayer)
    return {"listed": len(rows), "access": [rows[0]["userDelegatedAccess"], rows[0]["clientAccess"]]}


@fact(_FILE, 84)
async def the_last_of_a_flow_goes(replayer: Replay) -> Any:
    await _permissions(replayer, _orders(replayer), ["orders:write"])
    return await _access(replayer)


@fact(_FILE, 85)
async def all_permissions_go(replayer: Replay) -> Any:
    await _permissions(replayer, _orders(replayer), [])
    return {"listed": len(await _of_orders(replayer))}


@fact(_FILE, 86)
async def bare_access_survives(replayer: Replay) -> Any:
    await _permissions(replayer, _orders(replayer), ["orders:read"])
    await _grant(replayer, _orders(replayer), "app", [], [])
    await _permissions(replayer, _orders(replayer), [])
    return await _access(replayer)


@fact(_FILE, 87)
async def grants_after_public(replayer: Replay) -> Any:
    await replayer.call("PUT", "/api/oidc/clients/app", {"name": "app", "isPublic": True})
    reply = await replayer.send("GET", "/api/api-access/app/apis")
    rows = [
        [row["api"]["name"], row["userDelegatedAccess"], row["clientAccess"], len(row["clientPermissionIds"])]
        for row in reply.json
    ]
    await replayer.call("PUT", "/api/oidc/clients/app", {"name": "app"})
    return {"status": reply.status, "grants": rows}


async def _switch(replayer: Replay, body: Any) -> Any:
    reply = await replayer.send("PUT", f"{_APIS}/{_orders(replayer)}/cimd-access", json=body)
    allowed = sorted(item["key"] for item in reply.json["permissions"] if item["allowedForCimdClients"])
    return reply.status, {"allowCimdClients": reply.json["allowCimdClients"], "allowed": allowed}


async def _reading(replayer: Replay) -> str:
    stored = (await replayer.call("GET", f"{_APIS}/{_orders(replayer)}"))["permissions"]
    return next(item["id"] for item in stored if item["key"] == "orders:read")


@fact(_FILE, 92)
async def switch_on(replayer: Replay) -> Any:
    await _permissions(replayer, _orders(replayer), ["orders:read", "orders:write"])
    status, body = await _switch(replayer, {"enabled": True, "permissionIds": [await _reading(replayer), "nope"]})
    return {"status": status, **body}


@fact(_FILE, 93)
async def switch_off(replayer: Replay) -> Any:
    return (await _switch(replayer, {"enabled": False, "permissionIds": [await _reading(replayer)]}))[1]


@fact(_FILE, 94)
async def switch_without_permissions(replayer: Replay) -> Any:
    return (await _switch(replayer, {"enabled": True}))[1]


@fact(_FILE, 95)
async def standard_client_and_the_switch(replayer: Replay) -> Any:
    rows = await _grants(replayer, "app")
    return {"apis": [row["api"]["name"] for row in rows if row["api"]["id"] == _orders(replayer)]}


@fact(_FILE, 101)
async def clients_after_a_deletion(replayer: Replay) -> Any:
    rows = (await replayer.call("GET", f"{_APIS}/{_orders(replayer)}/clients"))["data"]
    return {"ids": [row["client"]["id"] for row in rows if row["client"]["id"] == "app"]}


async def _ids(replayer: Replay) -> list[str]:
    return [item["id"] for item in (await replayer.call("GET", f"{_APIS}/{_orders(replayer)}"))["permissions"]]


@before(_FILE, 106)
async def user_delegated_only(replayer: Replay) -> None:
    await _grant(replayer, _orders(replayer), "m2m", await _ids(replayer), None)


@before(_FILE, 107)
async def client_access(replayer: Replay) -> None:
    await _grant(replayer, _orders(replayer), "m2m", None, await _ids(replayer))


@fact(_FILE, 108)
async def token_for_the_api(replayer: Replay) -> Any:
    claims = claims_of(replayer.names.values["<access_token>"])
    return {"aud": claims["aud"], "scopeSet": sorted(claims["scp"]), "sub": claims["sub"]}


@before(_FILE, 112)
async def access_without_permissions(replayer: Replay) -> None:
    await _grant(replayer, _orders(replayer), "m2m", None, [])


# --- SCIM


@fact("13-scim", 29)
async def eight_providers(replayer: Replay) -> Any:
    body = {"endpoint": "https://s.example/scim", "oidcClientId": "many"}
    ids = [(await replayer.call("POST", "/api/scim/service-provider", body))["id"] for _ in range(8)]
    reply = await replayer.send("GET", "/api/oidc/clients/many/scim-service-provider")
    return {"status": reply.status, "hasTheLowestId": reply.json["id"] == min(ids)}


# --- metadata-document clients


@fact("15-cimd", 6)
async def placed_row(replayer: Replay) -> Any:
    replayer.fake.place_cimd_client(_CIMD, "tmpl", ["https://app.example/cb"], "doc")
    return replayer.line["fact"]


@before("15-cimd", 20)
async def id_of_the_group(replayer: Replay) -> None:
    replayer.names.values["<id1>"] = (await replayer.call("GET", "/api/user-groups"))["data"][0]["id"]


@before("15-cimd", 23)
async def permissions_of_the_api(replayer: Replay) -> None:
    api = (await _named(replayer, "https://b.example"))["id"]
    created = (await _permissions(replayer, api, ["k", "l"])).json["permissions"]
    ids = {item["key"]: item["id"] for item in created}
    replayer.names.values |= {"<id2>": api, "<id3>": ids["k"], "<id4>": ids["l"]}
