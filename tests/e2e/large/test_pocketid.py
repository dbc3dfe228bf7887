"""Pocket-ID's commands and controllers on the large cloud, and on a tenth of it."""

import json
import os
import sys

import pytest
from tests.cli.pocketid_harness import NAMESPACE, NAMESPACE_OBJECT, Harness, machine
from tests.fakes.pocketid import API_KEY
from tests.real.large.cost import GROWTH_GOAL, measured
from tests.real.large.pocketid import large_pocketid

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(1800)]


def run(env, *words, status=0):
    argv = [sys.executable, "-m", "moorage.cli", "pocketid", *map(str, words), "-o", "json"]
    done = measured(argv, env.folder, os.environ | {"KUBECONFIG": str(env.kubeconfig)}, status)
    return json.loads(done.stdout), done


def declared(items, kind, field):
    return sorted(item["spec"][field] for item in items if item["kind"] == kind)


def export_everything(env, cloud):
    result, cost = run(env, "export", "--url", env.url, "--api-key-file", env.key_file, "-n", NAMESPACE)
    items = result["items"]

    assert declared(items, "PocketIDOIDCClient", "clientID") == sorted(cloud.clients)
    assert declared(items, "PocketIDUser", "userID") == sorted(cloud.local_users)
    assert sum(item["kind"] == "PocketIDUserGroup" for item in items) == len(cloud.local_groups)
    return items, cost


def find_orphans_before_adoption(env, cloud, instance):
    env.apply([NAMESPACE_OBJECT, env.secret("pocket-id-api-key", token=API_KEY), instance])
    env.wait_until_ready([instance])

    kinds = (f"--kind=PocketID{kind}" for kind in ("OIDCClient", "UserGroup", "User"))
    orphans, cost = run(env, "orphans", *kinds, status=1)

    assert sorted(item["id"] for item in orphans) == sorted(cloud.clients | cloud.local_groups | cloud.local_users)
    return cost


def adopt(env, items):
    env.apply(items)
    env.wait_until_ready(items)

    assert env.fake.journal.writes() == []
    assert run(env, "orphans")[0] == []

    again, cost = run(env, "export")
    assert again["items"] == []
    return cost


def add_client_and_disable_user(env, cloud, items):
    user = next(item for item in items if item["kind"] == "PocketIDUser")
    client = {"clientID": "new", "callbackUrls": ["https://new.example.org/cb"]}
    edits = [
        user | {"spec": user["spec"] | {"disabled": True}},
        user | {"kind": "PocketIDOIDCClient", "metadata": {"name": "new", "namespace": NAMESPACE}, "spec": client},
    ]

    env.apply(edits)
    env.wait_until_ready(edits)

    store = env.fake.store
    assert store.clients.keys() == cloud.clients | {"new"}
    assert [id for id, item in store.users.items() if item.settings["disabled"]] == [user["spec"]["userID"]]


def exercise(folder, scale):
    """Return the cost of each command."""
    with large_pocketid(folder / "postgres", scale) as cloud, machine(folder, {}) as kubeconfig:
        env = Harness(cloud.fake, cloud.url, kubeconfig, folder)

        items, first_export = export_everything(env, cloud)
        orphans = find_orphans_before_adoption(env, cloud, items[0])
        second_export = adopt(env, items)
        add_client_and_disable_user(env, cloud, items)

    return {"export --url": first_export, "orphans": orphans, "export after adoption": second_export}


def test_whole_server_is_exported_adopted_and_edited(tmp_path_factory):
    tenth, whole = (exercise(tmp_path_factory.mktemp("pocketid"), scale) for scale in (0.1, 1))

    for name, cost in whole.items():
        print(f"{name}: {tenth[name].cpu:.1f} s, {tenth[name].rss:.0f} MiB; {cost.cpu:.1f} s, {cost.rss:.0f} MiB")
    assert [name for name, cost in whole.items() if cost.cpu > GROWTH_GOAL * tenth[name].cpu] == []
