"""List a user's credentials of every type, trusts and OAuth1 access tokens."""

import hashlib
from collections.abc import Iterator

from moorage.core.meta import JsonObject
from moorage.keystone.access.accounts import Account, Source
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import TRUSTS, Reader, has_ended, read_account, recording
from moorage.openstack.identity.requests import quoted

from .model import Access, Kind


def read_credentials(reader: Reader, account: Account, project_api: Api) -> list[Access]:
    """List the user's application credentials, EC2 credentials, OAuth1 tokens and trusts.

    `project_api` lists OAuth1 tokens, which Keystone's policy denies to system scope.
    """
    received = list(_trusts(reader, account, Kind.RECEIVED_TRUST))
    return [
        *_application_credentials(reader, account),
        *(_ec2(reader, Kind.EC2_CREDENTIAL, item) for item in _list_ec2(reader, account)),
        *_ec2_through_trusts(reader, account, received),
        *_stored_credentials(reader, account),
        *_oauth1_tokens(reader, account, project_api),
        *_trusts(reader, account, Kind.TRUST),
        *received,
    ]


def _application_credentials(reader: Reader, account: Account) -> Iterator[Access]:
    path = f"/users/{quoted(account.id)}/application_credentials"
    for item in reader.or_gap(reader.application_credentials, "application credentials", account.id):
        roles = sorted(role["name"] for role in item["roles"])
        yield Access(
            Kind.APPLICATION_CREDENTIAL,
            item["id"],
            f"{item['name']} ({item['id']}) with {', '.join(roles)} on {reader.label('project', item['project_id'])}",
            {"name": item["name"], "projectId": item["project_id"], "roles": roles},
            item.get("expires_at"),
            f"{path}/{quoted(item['id'])}",
        )


def _list_ec2(reader: Reader, owner: Account) -> list[JsonObject]:
    """List a user's EC2 credentials.

    OS-EC2 is preferred, because it refuses a caller to whom /credentials would just return an empty list. It needs a
    user who exists, so /credentials is used for a missing one.
    """
    what = f"EC2 credentials of {owner.label}"
    if owner.source is Source.MISSING:
        reader.expect_system_scope(what)
        return reader.or_gap(reader.ec2_credentials, what, owner.id)

    items = reader.items(what, f"/users/{quoted(owner.id)}/credentials/OS-EC2", key="credentials")
    return [
        item | {"id": hashlib.sha256(str(item["access"]).encode()).hexdigest(), "project_id": item["tenant_id"]}
        for item in items
    ]


def _ec2(reader: Reader, kind: Kind, item: JsonObject) -> Access:
    details = {"projectId": item["project_id"], "userId": item["user_id"], "trustId": item.get("trust_id") or None}
    description = f"{item['id']} on {reader.label('project', item['project_id'])}"
    if item.get("trust_id"):
        description += f", created through trust {item['trust_id']}"
    return Access(kind, item["id"], description, details, path=f"/credentials/{quoted(item['id'])}")


def _ec2_through_trusts(reader: Reader, account: Account, received: list[Access]) -> Iterator[Access]:
    trustors = {trust.id: trust.details["trustorId"] for trust in received if trust.details["impersonation"]}

    for trustor_id in sorted(set(trustors.values()) - {account.id}):
        with recording(reader.gaps, f"trustor {trustor_id}"):
            owned = _list_ec2(reader, read_account(reader.api, trustor_id))
            yield from (
                _ec2(reader, Kind.TRUST_EC2_CREDENTIAL, item) for item in owned if item.get("trust_id") in trustors
            )


def _stored_credentials(reader: Reader, account: Account) -> Iterator[Access]:
    """Yield a directory user's other credentials. With a TOTP secret, they could log in as the name's next owner."""
    if account.source not in (Source.DIRECTORY, Source.MISSING):
        return

    what = f"stored credentials of {account.label}"
    reader.expect_system_scope(what)
    for item in reader.items(what, "/credentials", {"user_id": account.id}):
        if item["type"] != "ec2":
            description = f"{item['id']} of type {item['type']}"
            path = f"/credentials/{quoted(item['id'])}"
            yield Access(Kind.STORED_CREDENTIAL, item["id"], description, {"type": item["type"]}, path=path)


def _oauth1_tokens(reader: Reader, account: Account, project_api: Api) -> Iterator[Access]:
    # Few clouds have a consumer, and more callers may list consumers than tokens.
    if not reader.items("OAuth1 consumers", "/OS-OAUTH1/consumers"):
        return

    path = f"/users/{quoted(account.id)}/OS-OAUTH1/access_tokens"
    for item in Reader(project_api, reader.gaps).items("OAuth1 tokens", path):
        if has_ended(item):
            continue

        yield Access(
            Kind.OAUTH1,
            item["id"],
            f"{item['id']} for consumer {item['consumer_id']} on {reader.label('project', item['project_id'])}",
            {"consumerId": item["consumer_id"], "projectId": item["project_id"]},
            item.get("expires_at"),
            f"{path}/{quoted(item['id'])}",
        )


def _trusts(reader: Reader, account: Account, kind: Kind) -> Iterator[Access]:
    party = "trustor" if kind is Kind.TRUST else "trustee"
    for item in reader.or_gap(reader.trusts, f"trusts as {party}", {f"{party}_user_id": account.id}):
        if kind is Kind.TRUST:
            other = f"to {reader.label('user', item['trustee_user_id'])}"
        else:
            other = f"from {reader.label('user', item['trustor_user_id'])}"

        place = f"on {reader.label('project', item['project_id'])}" if item.get("project_id") else "without a project"
        details = {
            "trustorId": item["trustor_user_id"],
            "trusteeId": item["trustee_user_id"],
            "projectId": item.get("project_id"),
            "impersonation": item["impersonation"],
        }
        path = f"{TRUSTS}/{quoted(item['id'])}"
        yield Access(kind, item["id"], f"{item['id']} {other} {place}", details, item.get("expires_at"), path)
