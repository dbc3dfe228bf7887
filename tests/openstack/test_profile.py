"""The shared builders work for a service other than Keystone."""

import json

import pytest

from moorage.core.meta import Key, Ref
from moorage.openstack import validation
from moorage.openstack.config import oslo
from moorage.openstack.database import connection as database
from moorage.openstack.profile import ServiceInstance, ServiceProfile
from moorage.openstack.types import Database, Deployment, Image, Logging, Uwsgi
from moorage.openstack.workloads import jobs, manifests, pods

PROFILE = ServiceProfile("cinder", 8776, 42407, "cinder.wsgi.api:application", "/healthcheck", ("db", "sync"))
VOLUMES = [pods.config_volume(PROFILE, "block-config"), pods.TMP]


@pytest.fixture(params=[{"embedded": {}}, {"host": "db", "database": "block", "secretRef": {"name": "db"}}])
def instance(request):
    owner = Ref(api_version="example.org/v1", kind="Cinder", key=Key("openstack", "block"), uid="1")
    return ServiceInstance(PROFILE, owner, Image(repository="cinder", tag="29"), Database.model_validate(request.param))


def test_manifests_follow_the_profile(instance):
    settings, url = Deployment(), database.connection_url(instance, "user", "password")
    container = pods.api_container(instance, settings, Uwsgi())
    api = pods.deployment_template(instance, settings, container, VOLUMES, connection=url)
    migration = pods.manage_template(instance, settings, VOLUMES, PROFILE.db_sync)
    rendered = [
        url,
        manifests.deployment(instance, api, 1),
        manifests.service(instance),
        jobs.db_sync(instance, {}, migration),
        oslo.logging_options(PROFILE, Logging(format="json")),
    ]

    assert "keystone" not in json.dumps(rendered).lower()
    assert container["readinessProbe"]["httpGet"] == {"path": "/healthcheck", "port": 8776}
    assert "--shared-import" not in container["command"]
    assert api["spec"]["securityContext"]["runAsUser"] == 42407
    assert migration["spec"]["containers"][0]["command"] == [
        "cinder-manage",
        "--config-dir=/etc/cinder/cinder.conf.d/",
        "db",
        "sync",
    ]


def test_another_component_receives_no_api_traffic(instance):
    container = {"name": "scheduler", "command": ["cinder-scheduler"]}
    template = pods.deployment_template(
        instance, Deployment(), container, VOLUMES, connection="", component="scheduler"
    )
    scheduler = manifests.deployment(instance, template, 1, component="scheduler")
    labels = template["metadata"]["labels"].items()

    assert scheduler["metadata"]["name"] == "block-scheduler"
    assert scheduler["spec"]["selector"]["matchLabels"].items() <= labels
    assert not manifests.service(instance)["spec"]["selector"].items() <= labels


def test_errors_name_the_block_that_was_checked():
    errors = validation.check_strategy("spec.volume.deployment", {"type": "BlueGreen"})
    assert [error.path for error in errors] == ["spec.volume.deployment.strategy.type"]
