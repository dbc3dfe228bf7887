"""List a user's grants, and the stacks and workloads that depend on the user."""

from collections import Counter
from collections.abc import Iterator

from moorage.core.meta import JsonObject
from moorage.delegation.admin.cloud import Cloud
from moorage.delegation.admin.stacks import list_stacks
from moorage.keystone.access.reader import has_ended
from moorage.keystone.offboarding.model import Access, Dependent, Inventory, Kind


def read_grants(cloud: Cloud, user_id: str) -> list[Access]:
    given = usable_grants(cloud, {"grantor_user_id": user_id})
    to_users = usable_grants(cloud, {"grantee_type": "user"})  # the API has no filter for one grantee
    return [
        *(_access(Kind.GRANT, grant) for grant in given),
        *(_access(Kind.RECEIVED_GRANT, grant) for grant in to_users if grant["grantee"]["user_id"] == user_id),
    ]


def usable_grants(cloud: Cloud, query: JsonObject) -> list[JsonObject]:
    grants = cloud.collect("service_grants", "service-grants", query=query)
    return [grant for grant in grants if grant["enabled"] and not has_ended(grant)]


def _access(kind: Kind, grant: JsonObject) -> Access:
    grantee = grant["grantee"]
    name = grant.get("grantee_name") or grantee.get("client_id") or grantee.get("user_id")
    project_id = grant["target"]["project_id"]
    roles = [role["name"] for role in grant["roles"]]

    other = f"to {grantee['type']} {name}" if kind is Kind.GRANT else f"from user {grant['grantor_user_id']}"
    description = f"{grant['id']} {other} with {', '.join(roles)} on project {project_id}"
    if grant["description"]:
        description += f" ({grant['description']})"

    details = {
        "grantorId": grant["grantor_user_id"],
        "granteeType": grantee["type"],
        "grantee": name,
        "projectId": project_id,
        "roles": roles,
        "description": grant["description"],
    }
    return Access(kind, grant["id"], description, details, grant["expires_at"])


def workloads(inventory: Inventory) -> Iterator[Dependent]:
    """Yield the workloads to which the user has granted roles.

    None is certain to stop, because a workload continues if another member has granted it roles too.
    """
    for access in inventory.access:
        if access.details.get("granteeType") == "workload":
            project_id = access.details["projectId"]
            yield Dependent("workload", access.id, access.details["grantee"], project_id, is_certain=False)


def stack_credentials(inventory: Inventory) -> Counter[str]:
    """Count by project the trusts and grants that Heat might hold."""
    held = [item for item in inventory.access if item.kind is Kind.TRUST or item.details.get("granteeType") == "client"]
    return Counter(filter(None, (item.details["projectId"] for item in held)))


def stacks(cloud: Cloud, inventory: Inventory) -> Iterator[Dependent]:
    """Yield the Heat stacks that may depend on the user's trusts or grants.

    Heat shows who created a stack, but not whose trust or grant it holds now.

    If the user has more of those than stacks, they may have updated any stack of the project. If they have fewer,
    another member has taken over some of theirs.
    """
    for project_id, credentials in stack_credentials(inventory).items():
        found = list_stacks(cloud, tenant=project_id)
        created = [stack for stack in found if stack["stack_owner"] == inventory.account.name]

        for stack in found if credentials > len(created) else created:
            is_certain = stack in created and credentials >= len(created)
            yield Dependent("stack", stack["id"], stack["stack_name"], project_id, is_certain)
