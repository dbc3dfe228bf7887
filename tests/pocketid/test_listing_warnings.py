"""`lint` and admission warn about a list that may leave a client open."""

import pytest

from moorage.app.offline.lint import lint_manifests
from moorage.runtime.manifests.files import Manifest


def resource(kind, namespace, name, **spec):
    metadata = {"namespace": namespace, "name": name}
    return {"apiVersion": "pocketid.internal/v1alpha1", "kind": kind, "metadata": metadata, "spec": spec}


def group(*entries):
    return resource("PocketIDUserGroup", "identity", "staff", allowedOIDCClients=list(entries))


def warned(*objects, stored=()):
    result = lint_manifests([Manifest("input", at, obj) for at, obj in enumerate(objects)], stored)
    return [item.path for item in result.findings if item.severity == "warning"]


@pytest.mark.parametrize(
    ("entry", "paths"),
    [
        ({"name": "payroll"}, ["spec.allowedOIDCClients[0].namespace"]),
        ({"name": "payrol", "namespace": "apps"}, ["spec.allowedOIDCClients[0].name"]),
        ({"name": "payroll", "namespace": "apps"}, []),
        ({"name": "kept-elsewhere"}, []),
    ],
)
def test_lint_hints_at_a_similar_client(entry, paths):
    client = resource("PocketIDOIDCClient", "apps", "payroll", callbackUrls=["https://payroll.example.org/cb"])
    assert warned(group(entry), client) == paths


@pytest.mark.parametrize(
    ("before", "after", "paths"),
    [
        ({"allowedUserGroups": [{"name": "staff"}]}, {"allowAllUsers": True}, ["spec.allowAllUsers"]),
        ({"allowedUserGroups": [{"name": "staff"}]}, {"allowedUserGroups": []}, []),
        ({"allowedUserGroups": [{"name": "staff"}]}, {}, []),
        ({}, {"allowAllUsers": True}, []),
    ],
)
def test_opening_a_client_warns(before, after, paths):
    def client(spec):
        return resource("PocketIDOIDCClient", "apps", "payroll", **spec)

    assert warned(client(after), stored=[client(before)]) == paths
