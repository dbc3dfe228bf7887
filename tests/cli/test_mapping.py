"""`moorage mapping test` predicts the result of a mapping, with the expected output and exit codes."""

import json
from pathlib import Path
from typing import Any

import pytest
import yaml
from tests.cli.conftest import EXAMPLE, Run

INVALID_CASE = (
    Path(__file__).parents[1] / "cases" / "keystone-backend" / "admission" / "96-b31-complete-example" / "given.yaml"
)
ISSUER = "https://idp.example.org/realms/corp"


@pytest.fixture
def invalid_backend(tmp_path: Path) -> Path:
    """An OIDC backend whose mapping has a placeholder that is out of range."""
    path = tmp_path / "backend.yaml"
    path.write_text(yaml.safe_dump(yaml.safe_load(INVALID_CASE.read_text())["object"]))
    return path


@pytest.fixture
def valid_backend(invalid_backend: Path) -> Path:
    """The same backend with a valid placeholder, and with groups from a claim."""
    path = invalid_backend.with_name("good.yaml")
    obj = yaml.safe_load(invalid_backend.read_text())
    obj["spec"]["mappings"][0]["remote"].append({"type": "HTTP_OIDC_GROUPS"})
    obj["spec"]["mappings"][0]["local"] = [{"user": {"name": "{0}"}}, {"groups": "{1}", "domain": {"name": "corp"}}]
    path.write_text(yaml.safe_dump(obj))
    return path


@pytest.mark.case("B31")
def test_out_of_range_placeholder_is_explained(moorage: Run, invalid_backend: Path) -> None:
    done = moorage("mapping", "test", invalid_backend, "--claim", "preferred_username=alice")
    assert done.returncode == 1
    assert "no login: 500: rule 0, local[0].user.name: '{1}' refers to a value that is not there" in done.stdout
    assert "anyOneOf and notAnyOf give none: remote[0] (HTTP_OIDC_ISS)" in done.stdout
    assert "warning: spec.mappings[0].local[0].user.name: {1} is out of range" in done.stderr


def test_json_output_for_a_token_has_every_documented_field(moorage: Run, valid_backend: Path, tmp_path: Path) -> None:
    """The first five fields match the output of Keystone's rule processor."""
    token = {
        "header": {"alg": "ES256"},
        "payload": {"iss": ISSUER, "preferred_username": "älice", "groups": ["dev", "ops"]},
    }
    (tmp_path / "token.json").write_text(json.dumps(token))
    done = moorage("mapping", "test", valid_backend, "--claims", "token.json", "-o", "json")
    result: dict[str, Any] = json.loads(done.stdout)
    assert done.returncode == 0
    in_corp = [{"name": name, "domain": {"name": "corp"}} for name in ("dev", "ops")]
    expected = {
        "matched": [0],
        "user": {"name": "älice", "type": "ephemeral"},
        "group_ids": [],
        "group_names": in_corp,
        "projects": [],
    }
    assert {name: result[name] for name in expected} == expected
    assert result["error"] is None
    assert result["rules"][0]["remote"][2] == {
        "index": 2,
        "type": "HTTP_OIDC_GROUPS",
        "matched": True,
        "why": "gives {1}",
        "value": ["dev", "ops"],
    }


def test_claim_options_override_a_claims_file(moorage: Run, valid_backend: Path) -> None:
    """A repeated `--claim` gives several values."""
    lines = f"# somebody\nHTTP_OIDC_ISS: {ISSUER}\npreferred_username: bob\n"
    words = ["--claim", "preferred_username=eve", "--claim", "groups=a", "--claim", "groups=b"]
    done = moorage("mapping", "test", valid_backend, "--claims", "-", *words, given=lines)
    assert done.returncode == 0, done.stderr
    assert "user: eve (ephemeral), domain corp" in done.stdout
    assert "unique ID: eve " in done.stdout
    assert "groups: a in domain corp, b in domain corp" in done.stdout


def test_unmatched_rule_names_the_missing_claim(moorage: Run, valid_backend: Path) -> None:
    done = moorage("mapping", "test", valid_backend, "--claim", "preferred_username=bob")
    assert done.returncode == 1
    assert "rule 0: does not match" in done.stdout
    assert "  no  remote[2] HTTP_OIDC_GROUPS: the claim is absent" in done.stdout
    assert "no login: 401: no rule matches these claims" in done.stdout


@pytest.mark.parametrize("wrap", [lambda r: r, lambda r: {"rules": r}, lambda r: {"mapping": {"id": "m", "rules": r}}])
def test_keystone_rule_formats_are_accepted(moorage: Run, wrap: Any) -> None:
    """A bare list, a request body and an API response."""
    rules = [{"remote": [{"type": "REMOTE_USER"}], "local": [{"user": {"name": "{0}"}}]}]
    done = moorage("mapping", "test", "-", "--claim", "REMOTE_USER=alice", given=json.dumps(wrap(rules)))
    assert (done.returncode, done.stderr) == (0, "")


@pytest.mark.parametrize(
    ("arguments", "given", "message"),
    [
        (["no-such-file"], "", "no such file"),
        (["-"], "[]", "rules is empty"),
        (["-"], '[{"remote": [], "local": []}]', "rules[0].remote is empty"),
        (["-"], '{"rules": [{"remote": [{"type": "A", "anyOneOf": []}], "local": []}]}', "has no field anyOneOf"),
        (["-", "--claims", "-"], "", "both come from standard input"),
        (["-", "--claim", "x"], "[]", "x has no value"),
        (["-"], "kind: Secret\napiVersion: v1\n", "contains no KeystoneIdentityBackend"),
    ],
)
def test_unreadable_input_exits_2_with_one_line(moorage: Run, arguments: list[str], given: str, message: str) -> None:
    done = moorage("mapping", "test", *arguments, given=given)
    assert done.returncode == 2
    assert message in done.stderr
    assert done.stderr.startswith("error: ")
    assert done.stderr.count("\n") <= 2


@pytest.mark.parametrize("text", ["{", "[1]", "no colon", "{" * 5000])
def test_unreadable_claims_exit_2_and_are_not_printed(
    moorage: Run, valid_backend: Path, tmp_path: Path, text: str
) -> None:
    """Claims may come from a real token."""
    (tmp_path / "claims").write_text(f"{text} s3cret")
    done = moorage("mapping", "test", valid_backend, "--claims", "claims")
    assert done.returncode == 2
    assert "s3cret" not in done.stdout + done.stderr


def test_mapping_refused_by_admission_exits_1(moorage: Run, invalid_backend: Path) -> None:
    invalid_backend.write_text(invalid_backend.read_text().replace("{1}", "{name}"))
    done = moorage("mapping", "test", invalid_backend)
    assert done.returncode == 1
    assert "a placeholder is {<digits>}" in done.stderr


def test_name_option_selects_one_of_several_backends(moorage: Run, valid_backend: Path) -> None:
    one = yaml.safe_load(valid_backend.read_text())
    two = {**one, "metadata": {**one["metadata"], "name": "other"}}
    valid_backend.write_text(yaml.safe_dump_all([one, two]))
    words = ["--claim", "preferred_username=a", "--claim", "groups=x"]
    assert "corp-oidc, other" in moorage("mapping", "test", valid_backend, *words).stderr
    assert moorage("mapping", "test", valid_backend, *words, "--name", "other").returncode == 0


def test_control_characters_in_claims_are_escaped(moorage: Run, valid_backend: Path) -> None:
    done = moorage(
        "mapping", "test", valid_backend, "--claim", "preferred_username=\x1b[2Jx", "--claim", "groups=\x1b]0;y"
    )
    assert "\x1b" not in done.stdout


@pytest.mark.slow
@pytest.mark.case("K14")
def test_exponential_regex_times_out_and_is_named(moorage: Run) -> None:
    """Keystone itself would keep matching until the request times out."""
    entry = {"type": "HTTP_OIDC_GROUPS", "regex": True, "any_one_of": ["^(a+)+$"]}
    rules = [{"remote": [{"type": "HTTP_OIDC_SUB"}, entry], "local": [{"user": {"name": "{0}"}}]}]
    words = ["--claim", "sub=x", "--claim", f"groups={'a' * 60}!"]
    done = moorage("mapping", "test", "-", *words, given=json.dumps(rules))
    assert done.returncode == 1
    assert "no login: 502: rule 0, remote[1] HTTP_OIDC_GROUPS: '^(a+)+$' against 'aaa" in done.stdout
    assert "rewrite it without nested repetition" in done.stdout


@pytest.mark.case("K14")
def test_exponential_regex_in_a_manifest_is_refused_before_evaluation(moorage: Run, valid_backend: Path) -> None:
    obj = yaml.safe_load(valid_backend.read_text())
    obj["spec"]["mappings"][0]["remote"].append({"type": "HTTP_OIDC_EMAIL", "regex": True, "anyOneOf": ["^([a-z]+)*$"]})
    valid_backend.write_text(yaml.safe_dump(obj))
    done = moorage("mapping", "test", valid_backend, "--claim", "preferred_username=bob")
    assert done.returncode != 0
    assert (
        'spec.mappings[0].remote[3].anyOneOf[0]: Invalid value: "^([a-z]+)*$": backtracks exponentially' in done.stderr
    )


def test_folder_with_one_federated_backend_is_accepted(moorage: Run, valid_backend: Path, tmp_path: Path) -> None:
    folder = tmp_path / "all"
    folder.mkdir()
    (folder / "backend.yaml").write_text(valid_backend.read_text())
    (folder / "secret.yaml").write_text("apiVersion: v1\nkind: Secret\nmetadata: {name: x}\n")
    words = ["--claim", "preferred_username=bob", "--claim", "groups=a"]
    done = moorage("mapping", "test", folder, *words)
    assert (done.returncode, "user: bob (ephemeral)" in done.stdout) == (0, True), done.stderr
    (folder / "backend.yaml").unlink()
    done = moorage("mapping", "test", folder, *words)
    assert "contains no KeystoneIdentityBackend\nGive a file with a backend of type OIDC or SAML" in done.stderr
    done = moorage("mapping", "test", EXAMPLE, *words)
    assert "contains LDAP backends only, and those have no mapping" in done.stderr


@pytest.mark.parametrize(
    ("user", "groups"),
    [
        ("REMOTE_USER", "OIDC-groups"),
        ("eppn", "affiliation"),
        ("openstack_user", "MELLON_groups"),
        ("HTTP_OIDC_SUB", "OIDC-groups"),
    ],
)
def test_claim_that_is_spelled_like_a_remote_type_arrives(moorage: Run, user: str, groups: str) -> None:
    rules = [
        {"remote": [{"type": user}, {"type": groups, "any_one_of": ["ops"]}], "local": [{"user": {"name": "{0}"}}]}
    ]
    claims = ("--claim", f"{user}=ann", "--claim", f"{groups}=ops")

    done = moorage("mapping", "test", "-", *claims, "-o", "json", given=json.dumps(rules))

    assert (done.returncode, json.loads(done.stdout)["user"]["name"]) == (0, "ann")
