"""Stand-ins for the CRDs of other operators, which tests drive by writing statuses.

Set MOORAGE_TEST_CRDS to a folder with those operators' published CRDs to have the API server validate against them.
"""

import os
from pathlib import Path

import yaml
from tests.e2e.cloud import Cloud, holds

from moorage.core.digest import json_digest
from moorage.core.meta import Key, key_of
from moorage.kube.resources import CRDS
from moorage.openstack.external import kinds

CUSTOM = [kind for kind in (*kinds.REFERENCED, *kinds.CREATED) if kind != kinds.HPA]
_MINIMAL_SPECS = {kinds.MARIADB: {"storage": {"size": "1Gi"}}, kinds.SECRET_STORE: {"provider": {"fake": {"data": []}}}}
_IMMUTABLE = {
    kinds.DATABASE: ("name", "characterSet", "collate"),
    kinds.USER: ("name", "host"),
    kinds.GRANT: ("database", "table", "username", "host"),
}


def _with_immutable_fields(names):
    """The schema of a spec that refuses the same changes as mariadb-operator's webhook."""
    text = {"type": "string", "x-kubernetes-validations": [{"rule": "self == oldSelf"}]}
    fields = {**dict.fromkeys(names, text), "mariaDbRef": {"type": "object", "properties": {"name": text}}}
    return {"type": "object", "x-kubernetes-preserve-unknown-fields": True, "properties": fields}


def _stand_in(kind):
    schema = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
    if kind in _IMMUTABLE:
        schema["openAPIV3Schema"]["properties"] = {"spec": _with_immutable_fields(_IMMUTABLE[kind])}
    version = {"name": kind.version, "served": True, "storage": True, "schema": schema, "subresources": {"status": {}}}
    return {
        "apiVersion": "apiextensions.k8s.io/v1",
        "kind": "CustomResourceDefinition",
        "metadata": {"name": kind.group_resource, "annotations": {"api-approved.kubernetes.io": "unapproved, a test"}},
        "spec": {
            "group": kind.group,
            "names": {"kind": kind.kind, "plural": kind.plural},
            "scope": "Namespaced" if kind.namespaced else "Cluster",
            "versions": [version],
        },
    }


def crd(kind):
    """The published CRD of a kind if there is one, and otherwise its stand-in."""
    published = Path(os.environ.get("MOORAGE_TEST_CRDS", os.devnull)) / f"{kind.group_resource}.yaml"
    return yaml.load(published.read_text(), yaml.CSafeLoader) if published.exists() else _stand_in(kind)


async def install(client, wanted=CUSTOM):
    for kind in wanted:
        await client.create(CRDS, crd(kind))
    for kind in wanted:
        await Cloud(client, "").until(
            CRDS, kind.group_resource, lambda live: holds("Established")({**live, "metadata": {"generation": 0}})
        )


def condition(type_, status="True", message=""):
    return {
        "type": type_,
        "status": status,
        "reason": "Tested",
        "message": message,
        "lastTransitionTime": "2020-01-01T00:00:00Z",
    }


async def provide(client, kind, key, type_="Ready", **spec):
    await client.create(kind, {"metadata": key._asdict(), "spec": {**_MINIMAL_SPECS.get(kind, {}), **spec}})
    await report(client, kind, key, condition(type_))


async def report(client, kind, key, *conditions):
    status = {"conditions": list(conditions)}
    if kind == kinds.HTTP_ROUTE:
        status = {"parents": [{"parentRef": {"name": "public"}, "controllerName": "example.com/gateway", **status}]}
    await client.patch(kind, key, {"status": status}, subresource="status")


async def report_push(client, push):
    """Like External Secrets, report the generation of the PushSecret that was read, and a hash of its metadata."""
    meta = push["metadata"]
    version = f"{meta['generation']}-{json_digest([meta.get('annotations'), meta.get('labels')])}"
    status = {"conditions": [condition("Ready")], "syncedResourceVersion": version}
    await client.patch(kinds.PUSH_SECRET, key_of(push), {"status": status}, subresource="status")


async def push_secrets(client, namespace):
    for push in (await client.list(kinds.PUSH_SECRET, namespace)).items:
        await report_push(client, push)


async def make_children_ready(client, namespace):
    await push_secrets(client, namespace)
    for kind in (kinds.DATABASE, kinds.USER, kinds.GRANT, kinds.CERTIFICATE, kinds.HTTP_ROUTE):
        for child in (await client.list(kind, namespace)).items:
            if "status" not in child:
                ready = condition("Accepted" if kind == kinds.HTTP_ROUTE else "Ready")
                await report(client, kind, Key(namespace, child["metadata"]["name"]), ready)
