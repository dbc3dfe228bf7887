"""Rules that give roles through projects get mapping schema 3.0, unless the manifest states a version."""

from datetime import UTC, datetime

import pytest
from tests.keystone.backend.rules import STAFF, among, backend, project, rule
from tests.keystone.backend.snapshots import backend_of

from moorage.keystone.backend.admission import ADMISSION
from moorage.keystone.backend_settings.mappings import schema_version
from moorage.keystone.delivery.records.accepted import with_fields
from moorage.schema.review import Review, to_verdict

VERSION = "spec.mappingSchemaVersion"
LAB = rule(project("lab"), among("lab"))
CLAIMED = rule({"projectsJSON": "{0}"}, {"type": "projects"})
WITHOUT_ROLES = rule({"projects": [{"name": "lab"}]}, among("lab"))
ELSEWHERE = rule({"projects": [{"name": "x", "domain": {"name": "corp"}, "roles": [{"name": "member"}]}]}, among("x"))
OF_CORP = {"groups": "staff", "domain": {"name": "corp"}}


def beside_groups(domain):
    return rule(project("lab") | {"groups": "staff", "domain": domain}, among("lab"))


def spec(rules, version=None):
    return with_fields(backend(rules), mapping_schema_version=version).spec


@pytest.mark.parametrize(
    ("rules", "stated", "expected"),
    [([LAB], None, "3.0"), ([CLAIMED], None, "3.0"), ([LAB], "2.0", "2.0"), ([STAFF, WITHOUT_ROLES], None, "")],
)
def test_version(rules, stated, expected):
    assert schema_version.declared_version(spec(rules, stated)) == expected


@pytest.mark.parametrize(("rules", "version"), [([LAB], '"1.0"'), ([LAB, ELSEWHERE], '"2.0"')])
def test_line_keeps_the_oldest_schema_that_the_rules_allow(rules, version):
    assert schema_version.permanent_roles_line(spec(rules)) == f"mappingSchemaVersion: {version}"


@pytest.mark.parametrize(
    ("rules", "stated", "major", "errors", "warns"),
    [
        ([LAB], None, None, [], False),
        ([LAB], None, 29, [], False),
        ([LAB], None, 28, [VERSION], False),
        ([STAFF], None, 28, [], False),
        ([STAFF], "1.0", 28, [], False),
        ([LAB], "1.0", 28, [], True),
        ([LAB], "3.0", 28, [], False),
        ([CLAIMED], None, None, [], False),
        ([CLAIMED], "2.0", None, [VERSION], False),
        ([ELSEWHERE], "1.0", None, [VERSION], True),
        ([ELSEWHERE], "2.0", None, [], True),
        ([beside_groups({"id": "corp"})], None, None, ["spec.mappings[0].local[0].projects[0].domain"], False),
        ([beside_groups({"name": "corp"})], "3.0", None, [], False),
        ([beside_groups({"name": "acme"})], None, None, [], False),
        ([beside_groups({"id": "acme"})], None, None, [], False),
        ([beside_groups(None)], None, None, [], False),
        ([rule(project("lab") | {"domain": {"name": "corp"}}, among("lab"))], None, None, [], False),
        ([LAB, rule(OF_CORP, among("a"))], None, None, [], False),
        ([rule(ELSEWHERE["local"][0] | OF_CORP, among("a"))], None, None, [], False),
        (None, None, 28, [], False),
    ],
)
def test_check(rules, stated, major, errors, warns):
    found = to_verdict(schema_version.check(spec(rules, stated), major))

    assert ([error.path for error in found.errors], bool(found.warnings)) == (errors, warns)


def test_old_keystone_refuses_only_new_projects():
    manifest = backend_of({"type": "OIDC"})
    manifest["spec"]["mappings"][0]["local"].append(project("lab"))
    keystone = {"metadata": {"name": "keystone"}, "spec": {"image": {"tag": "2025.1"}}}

    def errors(old):
        review = Review("UPDATE" if old else "CREATE", manifest, old, (), datetime.now(UTC), keystone)
        return [error.path for error in ADMISSION.judge(review).errors]

    assert (errors(None), errors(manifest)) == ([VERSION], [])
