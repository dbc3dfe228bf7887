"""Neither a default image nor one that names no version starts on data that it could migrate."""

import pytest

from moorage.kube.client import PatchType
from moorage.kube.resources import DEPLOYMENTS, PODS, PVCS
from moorage.pocketid import offline
from moorage.pocketid.instance.workload.children import selector

from .harness import NAME
from .previous_operator import create_inherited
from .rendering import parsed

OLD, NEW = "pocket-id:v2.19.3", "pocket-id:v3.6.0"
DIGEST = f"@sha256:{'0a' * 32}"
S3 = {"bucket": "files", "accessKeyID": {"value": "id"}, "secretAccessKey": {"value": "made-up"}}


@pytest.fixture(autouse=True)
def default_image(monkeypatch):
    monkeypatch.setenv("POCKET_ID_IMAGE", NEW)


async def reconciled(env):
    await env.drive()
    workload = await env.get(DEPLOYMENTS, NAME)
    return (await env.ready_status())[0], workload and (await env.container())["image"]


async def start(env, image, version="2.19.3"):
    env.fake.upgrade(version)
    await env.create(image=image)
    await env.drive()


def pod(**fields):
    return {"podTemplate": {"spec": fields}}


@pytest.mark.parametrize(
    ("spec", "is_empty"),
    [
        ({}, True),
        ({"persistence": {"enabled": False}}, True),
        ({"persistence": {"path": "/data"}, "fileBackend": "database"}, True),
        (pod(volumes=[{"name": "brand", "configMap": {"name": "brand"}}]), True),
        ({"persistence": {"existingClaim": "old"}}, False),
        ({"persistence": {"storageClass": ""}}, False),
        ({"databaseUrl": {"value": "postgres://db/id"}}, False),
        ({"env": [{"name": "DB_CONNECTION_STRING", "valueFrom": {"secretKeyRef": {"name": "a", "key": "b"}}}]}, False),
        ({"s3": S3}, False),
        (pod(volumes=[{"name": "data", "nfs": {"server": "nas", "path": "/id"}}]), False),
        (pod(initContainers=[{"name": "restore", "image": "litestream"}]), False),
        (pod(containers=[{"name": "pocket-id", "envFrom": [{"secretRef": {"name": "db"}}]}]), False),
    ],
)
def test_default_starts_only_on_empty_storage(spec, is_empty):
    manifest = parsed({"encryptionKey": {"generate": True}, **spec}).to_wire()

    rendered = offline.children(manifest, (), NEW, None)

    assert ("Deployment" in [item["kind"] for item in rendered.children]) == is_empty, rendered.why


async def test_claim_of_an_interrupted_first_start_counts_as_empty(env):
    await env.create(image=None)
    await env.reconcile_once()
    await env.client.delete(DEPLOYMENTS, env.key)

    assert await reconciled(env) == ("True/Ready", NEW)
    assert await env.count_writes() == 0


@pytest.mark.slow
@pytest.mark.parametrize(("has_workload", "reason"), [(True, "ChangeHeldBack"), (False, "ImageNotSet")])
async def test_default_does_not_follow_an_edit_to_other_data(env, has_workload, reason):
    env.pods_run = False
    await start(env, None)
    if not has_workload:
        await env.client.delete(DEPLOYMENTS, env.key)

    await env.edit(databaseUrl={"value": "postgres://db/id"})

    assert (await reconciled(env))[0] == f"False/{reason}"
    assert "revision" not in (await env.status()).get("heldChange", {})


@pytest.mark.slow
@pytest.mark.parametrize(("image", "outcome"), [(OLD, ("False/ChangeHeldBack", None)), (NEW, ("True/Ready", NEW))])
async def test_retained_claim_waits_for_a_written_image(env, image, outcome):
    await start(env, image)
    await env.delete()

    await env.create(image=None)
    assert await reconciled(env) == ("False/ImageNotSet", None)

    await env.edit(image=NEW)
    assert await reconciled(env) == outcome


async def test_retained_claim_without_a_record_may_be_of_version_2(env):
    await start(env, OLD)
    await env.delete()
    await env.client.patch(PVCS, env.key._replace(name=f"{NAME}-data"), {"metadata": {"annotations": None}})

    await env.create(image=NEW)

    assert await reconciled(env) == ("False/ChangeHeldBack", None)


@pytest.mark.slow
@pytest.mark.parametrize("image", [OLD, "pocket-id:v2"])
async def test_version_2_stays_without_its_image_and_status(env, image):
    await start(env, image)

    await env.edit(image=None)
    await env.lose_status()

    assert (await reconciled(env), env.starts) == (("True/Ready", image), 1)


async def test_takeover_keeps_version_2(env):
    await create_inherited(env, image=None)

    assert await reconciled(env) == ("True/Ready", "pocket-id:v2.14.0")


async def run_as_an_earlier_release_did(env, image, image_id):
    await start(env, OLD)
    await env.edit(image=image)
    patch = {"spec": {"template": {"spec": {"containers": [{"name": "pocket-id", "image": image}]}}}}
    await env.client.patch(DEPLOYMENTS, env.key, patch, type=PatchType.STRATEGIC)

    metadata = {"name": "running", "namespace": env.namespace, "labels": selector(NAME)}
    created = await env.client.create(PODS, {"metadata": metadata, "spec": patch["spec"]["template"]["spec"]})
    status = {"containerStatuses": [{"name": "pocket-id", "image": image, "imageID": image_id}]}
    await env.client.patch(
        PODS, env.key._replace(name=created["metadata"]["name"]), {"status": status}, subresource="status"
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    ("image", "image_id", "expected"),
    [
        ("pocket-id:latest", f"pocket-id{DIGEST}", OLD + DIGEST),
        ("mirror:5000/pocket-id", f"mirror:5000/pocket-id{DIGEST}", f"mirror:5000/{OLD}{DIGEST}"),
        ("pocket-id:latest", "sha256:0a", "pocket-id:latest"),
        ("pocket-id:latest-distroless", f"pocket-id{DIGEST}", "pocket-id:latest-distroless"),
        (f"pocket-id{DIGEST}", f"pocket-id{DIGEST}", f"pocket-id{DIGEST}"),
    ],
)
async def test_only_a_tag_that_would_move_is_pinned(env, image, image_id, expected):
    await run_as_an_earlier_release_did(env, image, image_id)
    before = await env.container()

    assert await reconciled(env) == ("True/Ready", expected)
    assert await env.container() == {**before, "image": expected}


async def test_moving_tag_is_not_rolled_out_again_while_its_version_is_unknown(env):
    await run_as_an_earlier_release_did(env, "pocket-id:latest", f"pocket-id{DIGEST}")
    env.pods_run = False
    before = await env.container()

    await env.edit(timezone="UTC")
    await env.drive()

    assert await env.container() == before


async def test_moving_tag_does_not_replace_a_version(env):
    await start(env, OLD)

    await env.edit(image="pocket-id:latest")

    assert (await reconciled(env), env.starts) == (("True/Ready", OLD), 1)
    assert "pocket-id:latest" in (await env.ready_status())[1]


@pytest.mark.slow
@pytest.mark.parametrize(("image", "can_force"), [(f"pocket-id{DIGEST}", False), ("pocket-id:nightly", True)])
async def test_other_image_without_a_version_is_held(env, image, can_force):
    await start(env, OLD)

    await env.edit(image=image)

    assert await reconciled(env) == ("False/ChangeHeldBack", OLD)
    assert ("revision" in (await env.status())["heldChange"]) == can_force


async def test_image_in_the_pod_template_is_judged_too(env):
    await start(env, OLD)

    await env.edit(**pod(containers=[{"name": "pocket-id", "image": NEW}]))

    assert await reconciled(env) == ("False/ChangeHeldBack", OLD)
