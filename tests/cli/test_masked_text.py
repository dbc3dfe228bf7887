"""Text that `get` masked is never stored, even without the annotation that marks its output."""

import json

import pytest
import yaml
from tests.cli.conftest import EXAMPLE
from tests.cli.harness import call

from moorage.app.offline.lint import lint_manifests
from moorage.app.systems import ADMISSIONS
from moorage.core.meta import Key
from moorage.core.redaction import redacted_object
from moorage.kube.resources import SECRETS
from moorage.runtime.manifests.files import Manifest
from moorage.runtime.manifests.offline import lint

RULE = "role:reader and token.domain.id:%(target.user.domain_id)s or role:admin"


def data(kind, **fields):
    return {"apiVersion": "v1", "kind": kind, "metadata": {"name": "masked", "namespace": "default"}, **fields}


def errors(result):
    return [(finding.rule, finding.path) for finding in result.findings if finding.severity == "error"]


def linted(obj):
    return errors(lint_manifests([Manifest("a.yaml", 1, obj)], ()))


@pytest.mark.parametrize(
    ("key", "text"),
    [
        ("password", "hunter2"),
        ("value", "anything"),
        ("a", RULE),
        ("a", "[ldap]\npassword = hunter2\nuser = me"),
        ("a", "mysql://me:hunter2@127.0.0.1/db"),
        ("a", "run --password hunter2 now"),
        ("a", 'password: "hunter2", user: me'),
        ("a", '{"db": {"password": "hunter2"}}'),
        ("a", "Bearer abcdef123456"),
        ("a", "eyJh.eyJz.c2ln"),
        ("a", "AQ" + "b" * 36 + "=="),
        ("a", "x" * 500),
        ("a", "-----BEGIN PRIVATE KEY-----\nabcd\n-----END PRIVATE KEY-----"),
    ],
    ids=lambda text: text[:16],
)
def test_each_mask_is_refused(key, text):
    original = data("ConfigMap", data={key: text})

    assert linted(original) == []
    assert linted(redacted_object(original)) == [("Redacted", f"data.{key}")]


def test_masked_argument_is_refused():
    pod = data("Pod", spec={"args": ["--password", "hunter2"]})

    assert linted(redacted_object(pod)) == [("Redacted", "spec.args[1]")]


def test_other_asterisks_are_accepted():
    values = {"banner": "*** Staff only ***", "password": "a***b", "token": "***!b", "description": "Send <token>"}

    assert linted(data("ConfigMap", data=values)) == []
    assert linted(data("Pod", status={"password": "***"})) == []
    assert linted(data("Secret", stringData=values | {"usage": "curl -H <token>"})) == []


def test_admission_refuses_masked_text_unless_it_is_stored():
    keystone = yaml.safe_load((EXAMPLE / "20-keystone.yaml").read_text())
    keystone["spec"]["policyOverrides"] = {"rules": {"identity:get_user": RULE}}
    masked = redacted_object(keystone)
    path = "spec.policyOverrides.rules.identity:get_user"

    assert linted(masked) == [("Redacted", path)]
    assert errors(lint([("", 1, masked)], [keystone], ADMISSIONS)) == [("FieldValueForbidden", path)]
    assert errors(lint([("", 1, masked)], [masked], ADMISSIONS)) == []


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "status"),
    [
        ("apply -", 1),
        ("diff -", 3),
        ('patch secret/masked -p {"stringData":{"a":"***"}}', 2),
        ("secret update masked --from-literal a=***", 2),
        ("annotate secret/masked --set a=***", 2),
    ],
)
def test_commands_keep_the_stored_value(moorage, served, command, status):
    before = call(served, lambda client: client.apply(SECRETS, data("Secret", data={"a": "b2xk"}), force=True))
    masked = json.dumps(data("Secret", stringData={"a": "***"}))

    done = moorage(*command.split(), "--kubeconfig", served.kubeconfig, given=masked)

    assert call(served, lambda client: client.get(SECRETS, Key("default", "masked"))) == before
    assert done.returncode == status
    assert "--show-secrets" in done.stderr
