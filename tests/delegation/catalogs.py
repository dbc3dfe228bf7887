"""Compare the catalog of a delegated token with the one that Keystone gives the same user."""


def comparable(catalog):
    """The identity endpoints differ on purpose."""
    return {
        entry["id"]: {(point["id"], point["url"]) for point in entry["endpoints"]}
        for entry in catalog
        if entry["type"] != "identity"
    }


async def delegated_catalog(service, user):
    token = (await service.redeem(await service.grant(user))).token
    return comparable((await service.request("GET", "/v3/auth/catalog", token=token))["catalog"])


async def assert_catalogs_match_keystones(service):
    cloud = service.cloud
    service_id = cloud.create("service", type="dns")
    direct = cloud.user("member")
    grouped = cloud.user("member")

    try:
        url = "https://dns.example.test/%(project_id)s"
        dedicated = cloud.create("endpoint", service_id=service_id, interface="public", url=url)
        cloud.call("PUT", f"/OS-EP-FILTER/projects/{direct.project_id}/endpoints/{dedicated}")

        for enabled in (True, False):
            cloud.create("endpoint", service_id=service_id, interface="internal", url=url, enabled=enabled)
        group = {"endpoint_group": {"name": "internal", "filters": {"service_id": service_id, "interface": "internal"}}}
        group_id = cloud.call("POST", "/OS-EP-FILTER/endpoint_groups", group)["endpoint_group"]["id"]
        cloud.call("PUT", f"/OS-EP-FILTER/endpoint_groups/{group_id}/projects/{grouped.project_id}")

        for user in (direct, grouped, cloud.bob):
            expected = comparable(cloud.call("GET", "/auth/catalog", token=user.token)["catalog"])
            assert await delegated_catalog(service, user) == expected
    finally:
        cloud.call("DELETE", f"/services/{service_id}")
