"""The operator holds the contents of only those objects that its reconciles read."""

import base64
from dataclasses import replace

import pytest
from tests.crashpoints import cached_context
from tests.waiting import until

from moorage.app.systems import ADMISSIONS, CONTROLLERS
from moorage.core.meta import Key, key_of, owner_reference, ref_of
from moorage.core.outcome import Done
from moorage.kube.errors import Conflict, ConnectionFailed, Forbidden, NotFound
from moorage.kube.resources import CONFIG_MAPS, SECRETS, SERVICES
from moorage.kube.transport import Transport
from moorage.runtime.lazy_cache import NotLoaded
from moorage.runtime.operator import Options
from moorage.runtime.reconciler import Reconciler
from moorage.runtime.spec import Index, Report, Watch, by_index, no_keys

from .running import QUICK, running_operator
from .widget import CONTROLLER, WIDGETS, widget

KEY, USED = Key("default", "w"), Key("default", "used")


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def secret(name, text):
    data = {"value": encoded(text)}
    annotations = {"kubectl.kubernetes.io/last-applied-configuration": str(data)}
    return {"metadata": {"name": name, "namespace": "default", "annotations": annotations}, "data": data}


def reader(values):
    """Build a controller that records the values of the Secrets named in a Widget's text, or None for a missing one."""

    async def observe(ctx, key):
        names = ctx.cache.get(WIDGETS, key)["spec"]["text"].split()
        found = [ctx.cache.get(SECRETS, Key(key.namespace, name)) for name in names]
        values.append([item and base64.b64decode(item["data"]["value"]).decode() for item in found])
        return key

    return replace(
        CONTROLLER,
        finalizer=None,
        observe=observe,
        decide=lambda _state: Done(),
        report=lambda _state, _outcome: Report(),
        watches=(
            Watch(SECRETS, by_index(WIDGETS, "names", lambda obj: obj["metadata"]["name"])),
            Watch(CONFIG_MAPS, no_keys),
            Watch(SERVICES, no_keys),
        ),
        indices=(Index(WIDGETS, "names", lambda obj: obj["spec"]["text"].split()),),
    )


def cached_text(cache, rt):
    return repr(cache.reflector(rt).peek_all("default"))


def service(name, port, **meta):
    return {"metadata": {"name": name, "namespace": "default", **meta}, "spec": {"ports": [{"port": port}]}}


@pytest.mark.parametrize("rt", [SECRETS, CONFIG_MAPS], ids=lambda rt: rt.plural)
async def test_unreferenced_contents_are_neither_requested_nor_held(client, monkeypatch, rt):
    accepted, send = [], Transport._send

    def recording(transport, request, *args, **kwargs):
        if (request.method, request.resource) == ("GET", rt.plural):
            accepted.append(request.accept)
        return send(transport, request, *args, **kwargs)

    monkeypatch.setattr(Transport, "_send", recording)
    monkeypatch.setattr("moorage.runtime.lazy_cache._PAGE", 2)
    for number in range(5):
        await client.create(rt, secret(f"listed-{number}", "unrelated"))
    async with running_operator(client, [reader([])]) as operator:
        await client.create(rt, secret("watched", "unrelated"))
        await until(lambda: "watched" in cached_text(operator.cache, rt))
        assert cached_text(operator.cache, rt).count("listed-") == 5
        assert encoded("unrelated") not in cached_text(operator.cache, rt)
    assert len(accepted) >= 4  # three pages and the watch
    assert all("as=PartialObjectMetadata" in accept for accept in accepted)


async def test_a_referenced_secret_is_fetched_once_per_version_and_each_change_is_reconciled(client):
    values = []
    await client.create(WIDGETS, widget("w", "used"))
    async with running_operator(client, [reader(values)]) as operator:
        await until(lambda: values)
        client.calls.clear()
        for text in ("first", "second"):
            await client.apply(SECRETS, secret("used", text))
            await until(lambda: values[-1] == [text])  # noqa: B023
        assert client.calls["GET", "secrets"] == 2

        client.calls.clear()
        operator.ctx.enqueue(WIDGETS, KEY)
        await until(lambda: len(values) == 4)
        assert not client.calls

        await client.delete(SECRETS, USED)
        await until(lambda: values[-1] == [None])
    assert values == [[None], ["first"], ["second"], ["second"], [None]]


@pytest.mark.parametrize(
    ("failure", "raised"),
    [
        (ConnectionFailed("server", "no response in time"), ConnectionFailed),
        (Forbidden(403, "Forbidden", "no"), Forbidden),
        (NotFound(404, "NotFound", "from a proxy"), Conflict),
    ],
)
async def test_a_failed_fetch_is_never_taken_for_an_absent_secret(client, monkeypatch, failure, raised):
    async def fail(*_):
        raise failure

    values = []
    await client.create(SECRETS, secret("used", "key"))
    await client.create(WIDGETS, widget("w", "used"))
    async with cached_context(client, [reader(values)]) as ctx:
        with monkeypatch.context() as patch:
            patch.setattr(client, "get", fail)
            with pytest.raises(raised):
                await Reconciler(reader(values), ctx)(KEY)
        assert not values
        await Reconciler(reader(values), ctx)(KEY)
    assert values == [["key"]]


async def test_a_secret_that_is_deleted_before_its_fetch_is_absent(client, monkeypatch):
    values, get = [], client.get

    async def delete_first(rt, key):
        await client.delete(rt, key)
        return await get(rt, key)

    await client.create(SECRETS, secret("used", "key"))
    await client.create(WIDGETS, widget("w", "used"))
    async with cached_context(client, [reader(values)]) as ctx:
        monkeypatch.setattr(client, "get", delete_first)
        assert await Reconciler(reader(values), ctx)(KEY) == Done()
    assert values == [[None]]


async def test_a_reconcile_does_not_start_again_for_each_of_many_secrets(client):
    names, attempts, spec = [f"s{number}" for number in range(20)], [], reader([])

    async def observe(ctx, key):
        attempts.append(key)
        return await spec.observe(ctx, key)

    for name in (*names, "unrelated"):
        await client.create(SECRETS, secret(name, name))
    await client.create(WIDGETS, widget("w", " ".join(names)))
    async with cached_context(client, [spec]) as ctx:
        client.calls.clear()
        assert await Reconciler(replace(spec, observe=observe), ctx)(KEY) == Done()
    assert (len(attempts), client.calls["GET", "secrets"]) == (5, 20)


async def test_contents_are_dropped_once_no_reconcile_reads_them(client):
    await client.create(SECRETS, secret("used", "key"))
    await client.create(WIDGETS, widget("w", "used"))
    async with cached_context(client, [reader([])]) as ctx:
        for _ in range(2):
            await Reconciler(reader([]), ctx)(KEY)
            ctx.cache.reflector(SECRETS).drop_unused()
            assert encoded("key") in cached_text(ctx.cache, SECRETS)
        ctx.cache.reflector(SECRETS).drop_unused()
        assert encoded("key") not in cached_text(ctx.cache, SECRETS)


async def test_a_write_needs_no_fetch_even_if_its_watch_event_comes_first(client):
    async with cached_context(client, [reader([])]) as ctx:
        response = await client.create(SECRETS, secret("used", "key"))
        await until(lambda: ctx.cache.peek(SECRETS, USED))
        ctx.cache.note(SECRETS, response)
        assert ctx.cache.get(SECRETS, USED)["data"] == response["data"]


async def test_workloads_are_kept_whole_only_if_they_are_ours_or_were_read(client):
    owner = owner_reference(ref_of(await client.create(WIDGETS, widget("w"))))
    ours = key_of(await client.create(SERVICES, service("ours", 1111, ownerReferences=[owner])))
    foreign = key_of(await client.create(SERVICES, service("foreign", 2222)))
    async with cached_context(client, [reader([])]) as ctx:
        assert ctx.cache.get(SERVICES, ours)["spec"]["ports"][0]["port"] == 1111
        with pytest.raises(NotLoaded):
            ctx.cache.get(SERVICES, foreign)
        assert (await ctx.read(SERVICES, foreign))["spec"]["ports"][0]["port"] == 2222
        await client.patch(SERVICES, foreign, {"spec": {"ports": [{"port": 3333}]}})
        await until(lambda: ctx.cache.get(SERVICES, foreign)["spec"]["ports"][0]["port"] == 3333)
    for key in (ours, foreign):
        await client.delete(SERVICES, key)


@pytest.mark.slow
async def test_a_namespaced_operator_lists_and_watches_only_its_namespace(client, monkeypatch):
    paths, send = set(), Transport._send

    def recording(transport, request, *args, **kwargs):
        paths.add(request.path)
        return send(transport, request, *args, **kwargs)

    monkeypatch.setattr(Transport, "_send", recording)
    async with running_operator(client, CONTROLLERS, Options("default", pace=QUICK, admissions=ADMISSIONS)) as operator:
        assert paths - {"/apis"} == {rt.path("default") for rt in operator.cache.types}
        assert operator.cache.absence(SECRETS, USED) == "does not exist"
        assert "watches only namespace default" in operator.cache.absence(SECRETS, Key("other", "used"))
