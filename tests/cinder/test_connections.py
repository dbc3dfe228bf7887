"""The broker's URL and queues, the database's primary, and the settings for Nova, Glance and Barbican."""

import base64
import json

import pytest
from tests.cinder.harness import CINDER, deployed, example
from tests.keystone.service import optional_apis

from moorage.cinder import SYSTEM
from moorage.cinder.secret_warnings import find_secret_warnings
from moorage.cinder.service.config.conf import config_files, overridden
from moorage.cinder.service.connections import queues
from moorage.cinder.service.connections.transport import read_transport
from moorage.cinder.types.service import KIND, Messaging
from moorage.cinder.workload.baseline import ANNOTATION, baseline_of
from moorage.core.secret_data import SecretFault, secret_data
from moorage.openstack.external import kinds
from moorage.openstack.kinds import CONFIG_MAP, DEPLOYMENT, NETWORK_POLICY, SECRET
from moorage.render.ini import read_ini
from moorage.runtime.manifests.offline import lint

URL_ONLY = {"secretRef": {"name": "url"}}
RABBIT = "oslo_messaging_rabbit"


@pytest.fixture
async def harness(tmp_path):
    async with deployed(tmp_path) as opened:
        yield opened


def manifest(**spec):
    [cinder] = example("cinder/40-cinder.yaml")
    return {**cinder, "spec": {name: value for name, value in (cinder["spec"] | spec).items() if value is not None}}


def config(**spec):
    return read_ini(config_files(KIND.parse(manifest(**spec)), None)["cinder.conf"].decode())


def errors(**spec):
    found = lint([("", 0, manifest(**spec))], (), SYSTEM.admissions).findings
    return {item.path: item.message for item in found if item.severity == "error"}


def transport(url):
    secret = {"data": {"transport_url": base64.b64encode(url.encode()).decode()}}
    return read_transport(Messaging.model_validate(URL_ONLY), secret)


async def uses_quorum(harness):
    name = baseline_of(await harness.get(DEPLOYMENT, "cinder")).config
    options = read_ini((await harness.get(CONFIG_MAP, name))["data"]["cinder.conf"])[RABBIT]
    return options["rabbit_quorum_queue"] == "true"


def test_nova_and_glance_use_the_service_user():
    found = config(region="west", extraConfig={"Nova": {"interface": "public"}})
    login = {"auth_type": "password", "auth_section": "service_user", "region_name": "west"}
    assert (found["glance"], found["nova"], found["Nova"]) == (login, login, {"interface": "public"})


@pytest.mark.parametrize("section", ["nova", "glance"])
def test_a_login_in_extra_config_is_left_alone(section):
    extra = {section: {"auth_type": "password", "username": "other"}, RABBIT: {"rabbit_quorum_queue": "true"}}
    assert config(extraConfig=extra)[section] == extra[section]
    assert overridden(KIND.parse(manifest(extraConfig=extra))) == ()


@pytest.mark.parametrize(
    ("url", "normal"),
    [
        ("rabbit://u:p@a.test\n", "rabbit://u:p@a.test:5672/%2F"),
        ("rabbit://u:p$%3F@a.test:1,v:q@[::1]/cinder", "rabbit://u:p%24%3F@a.test:1,v:q@[::1]:5672/cinder"),
    ],
)
def test_a_transport_url_is_normalized(url, normal):
    assert transport(url).url == normal


@pytest.mark.parametrize(
    "url",
    [
        "amqp://u:hunter2@a.test/",
        "rabbit://a.test/",
        "rabbit://u:hunter2/x@a.test/",
        "rabbit://u:hunter2@a.test:70000/",
        "rabbit://u:hunter2@a.test/?ssl=1",
        "rabbit://u:hunter2@a.test,b.test/",
    ],
)
def test_a_bad_transport_url_is_refused_without_printing_it(url):
    with pytest.raises(SecretFault, match=r"spec\.messaging\.secretRef") as fault:
        transport(url)
    assert "hunter2" not in str(fault.value)


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"messaging": {}}, "spec.messaging"),
        ({"messaging": {**URL_ONLY, "vhost": "cinder"}}, "spec.messaging.vhost"),
        ({"messaging": {"hosts": ["a"], "secretRef": {"name": "a", "key": "url"}}}, "spec.messaging.secretRef.key"),
        (
            {"messaging": {**URL_ONLY, "queueType": "Quorum"}, "extraConfig": {RABBIT: {"rabbit_ha_queues": "true"}}},
            f"spec.extraConfig[{RABBIT}][rabbit_ha_queues]",
        ),
        ({"glanceEndpoint": "http://a.test,http://b.test"}, "spec.glanceEndpoint"),
        ({"keyManager": {"barbican": {"endpoint": "http://u:p@a.test"}}}, "spec.keyManager.barbican.endpoint"),
        ({"messaging": {**URL_ONLY, "hosts": ["a"], "vhost": "a;b"}}, "spec.messaging.vhost"),
        ({"serviceUser": None}, "spec.serviceUser"),
        ({"internalTenant": {"projectID": "service", "userID": "0" * 32}}, "spec.internalTenant.projectID"),
    ],
)
def test_a_bad_connection_is_refused(spec, path):
    assert list(errors(**spec)) == [path]


def test_another_key_manager_is_warned_about():
    old, new = (manifest(keyManager={"barbican": {"endpoint": f"http://{host}.test"}}) for host in "ab")
    [warning] = lint([("", 0, new)], [old], SYSTEM.admissions).findings
    assert warning.message.startswith("spec.keyManager.barbican.endpoint: ")


@pytest.mark.parametrize("field", ["publicEndpoint", "endpoint"])
@pytest.mark.parametrize("url", ["host", "https://user:password@host", "https://host?query", "https://a\nb"])
def test_bad_delegation_url_is_refused(field, url):
    assert set(errors(delegation={"publicEndpoint": "https://host", field: url})) == {f"spec.delegation.{field}"}


def test_running_without_keystone_is_refused_with_the_reason():
    assert "anyone who reaches the API" in errors(keystoneEndpoint=None, serviceUser=None)["spec.keystoneEndpoint"]


@pytest.mark.parametrize("options", [{"rabbit_ha_queues": "True"}, {"rabbit_quorum_queue": "no"}])
def test_options_for_classic_queues_are_respected(options):
    assert queues.choose(KIND.parse(manifest(extraConfig={RABBIT: options})).spec, None) == "Classic"


@pytest.mark.slow
async def test_an_existing_cinder_keeps_classic_queues_until_told(harness):
    assert await uses_quorum(harness)
    for name in ("cinder", "cinder-scheduler"):  # as an earlier operator left them
        baseline = baseline_of(await harness.get(DEPLOYMENT, name)).to_wire()
        del baseline["queueType"]
        patch = {"metadata": {"annotations": {ANNOTATION: json.dumps(baseline)}}}
        await harness.client.patch(DEPLOYMENT, harness.key(name), patch)
    await harness.client.patch(SECRET, harness.key("cinder-transport"), {"data": {queues.SECRET_KEY: None}})
    await harness.client.delete(SECRET, harness.key("cinder-served-broker"))
    await harness.drive()
    assert not await uses_quorum(harness)

    await harness.client.patch(CINDER, harness.key("cinder"), {"status": None}, subresource="status")
    for name in ("cinder", "cinder-scheduler"):
        await harness.client.delete(DEPLOYMENT, harness.key(name))
    await harness.drive()
    assert not await uses_quorum(harness)

    for queue_type in ("Quorum", None):
        await harness.edit(CINDER, "cinder", messaging={"queueType": queue_type})
        await harness.drive()
        assert await uses_quorum(harness)


async def test_the_network_policy_opens_the_ports_of_urls(harness):
    await harness.store_key("rabbit://u:p@a.test:5999/", "url", "transport_url")
    await harness.edit(
        CINDER,
        "cinder",
        messaging={"hosts": None, **URL_ONLY},
        glanceEndpoint="http://glance.test:9001",
        keyManager={"barbican": {"endpoint": "https://barbican.test:9311"}},
        networkPolicy={"ingress": [{"podSelector": {}}]},
    )
    await harness.drive()
    await harness.client.delete(SECRET, harness.key("url"))
    await harness.drive()
    rule = (await harness.get(NETWORK_POLICY, "cinder"))["spec"]["egress"][1]
    assert {5999, 9001, 9311} <= {item["port"] for item in rule["ports"]}


@pytest.mark.slow
async def test_pods_move_to_the_galera_primary_after_the_database_check(harness):
    async def connection():
        return secret_data(await harness.get(SECRET, "galera-db-connection"))["connection"]

    await optional_apis.install(harness.client, [kinds.MARIADB, kinds.DATABASE, kinds.USER, kinds.GRANT])
    await optional_apis.provide(harness.client, kinds.MARIADB, harness.key("db"))
    database = {"clusterRef": {"name": "db"}, "database": "cinder", "secretRef": {"name": "cinder-db"}}
    await harness.client.create(CINDER, {**manifest(database=database), "metadata": harness.key("galera")._asdict()})
    await harness.drive()
    for kind in (kinds.DATABASE, kinds.USER, kinds.GRANT):
        await optional_apis.report(harness.client, kind, harness.key("galera"), optional_apis.condition("Ready"))
    await harness.drive()
    harness.held.add("galera-db-check")
    await harness.edit(kinds.MARIADB, "db", galera={"enabled": True})
    await harness.drive()
    assert b"@db.openstack.svc:" in await connection()
    harness.held.clear()
    await harness.drive()
    assert b"@db-primary.openstack.svc:" in await connection()
    assert (await harness.condition(CINDER, "galera", "Ready"))[0] == "True"


@pytest.mark.parametrize(
    ("name", "login", "fields"),
    [
        ("cinder-broker", {"password": "hunter2/"}, ["spec.messaging.secretRef"]),
        ("cinder-broker", {"username": "a/b"}, ["spec.messaging.secretRef"]),
        ("cinder-broker", {"password": "+@%=$"}, []),
        ("cinder-db", {"password": "hunter2€"}, ["spec.database.secretRef"]),
        ("cinder-db", {"password": "hunter2/"}, []),
    ],
)
def test_lint_names_a_login_that_cinder_cannot_use(name, login, fields):
    data = {"username": "user", "password": "hunter2", **login}
    secret = {"kind": "Secret", "metadata": {"name": name, "namespace": "openstack"}, "stringData": data}
    warnings = [why for _, _, why in find_secret_warnings([manifest()], [secret])]

    assert [why.partition(":")[0] for why in warnings] == fields
    assert "hunter2" not in str(warnings)
