"""Adopt and edit a mapping of the stub cloud."""

from tests.keystone.external.in_use import adopt, populate, rules

PROJECT = {"name": "lab", "roles": [{"name": "member"}]}


async def adopt_with(env, version, mappings=None):
    mappings = mappings or rules()
    await env.add_keystone()
    populate(env.cloud, "OIDC")
    env.cloud.federated.mappings["corp-mapping"] |= {"schema_version": version, "rules": mappings}

    has_projects = any("projects" in local for rule in mappings for local in rule["local"])
    await adopt(env, "OIDC", mappings=mappings, mappingSchemaVersion=version if has_projects else None)
    assert in_effect(env)["id"] == "corp-mapping"


async def edit(env, **spec):
    await env.edit(**spec)
    await env.converge()


def in_effect(env):
    found = env.cloud.federated
    return found.mappings[found.protocols["corp", "openid"]["mapping_id"]]


def with_project(project, *conditions, **entry):
    local = {"user": {"name": "{0}"}, "projects": [project], **entry}
    return [{"remote": [{"type": "OIDC-sub"}, *conditions], "local": [local]}]
