"""Golden files of rendered backends. The real oslo.config reads LDAP values back."""

import json
from datetime import UTC, datetime
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given as examples
from hypothesis import settings
from hypothesis import strategies as st
from oslo_config import cfg
from tests.keystone.backend import folders
from tests.keystone.backend.manifests import bind_inputs, with_field

from moorage.core.invisible import has_invisible
from moorage.keystone.backend_settings.ldap.options import KNOWN
from moorage.keystone.backend_settings.ldap.variant import ca_key, conf_key
from moorage.keystone.backend_settings.render import Projected, project
from moorage.keystone.backend_settings.render_inputs import Data, Document, RenderInputs
from moorage.keystone.connection.fault import Fault
from moorage.keystone.key_pair import generate_pair
from moorage.keystone.types.backend import KIND


def render(case: dict[str, Any]) -> Projected | Fault:
    """The projection of a case."""
    secrets: dict[str, Data | None] = {
        name: data and {key: value.encode() for key, value in data.items()} for name, data in secrets_of(case).items()
    }
    if "pair" in case:
        pair = generate_pair("test", datetime(2026, 1, 1, tzinfo=UTC))
        secrets[case["pair"]] = {"tls.crt": pair.certificate, "tls.key": pair.key}
    return project(
        KIND.parse(case["object"]), RenderInputs(secrets, case.get("base", ""), document_of(case.get("document")))
    )


def document_of(given: dict[str, Any] | None) -> Document | Fault | None:
    """The case's metadata, without validation. `contentBytes` generates a large document."""
    if given is None or "fault" in given:
        return Fault(**given["fault"]) if given else None
    content = given.get("content") or json.dumps({"issuer": "https://kc.example.org:8443/realms/a"}).ljust(
        given["contentBytes"]
    )
    return Document(content.encode(), given.get("introspectionEndpoint", ""), frozenset(given.get("ports", ())))


def golden_files(got: Projected, *, random: bool) -> dict[str, str]:
    """The rendered files and directives. With a random key pair, the digest is omitted."""
    files = {name: content.decode() for name, content in got.files.items() if not (random and name.endswith(".digest"))}
    if got.part is None:
        return files
    part = got.part
    summary = {
        "type": part.type, "provider": part.provider, "protocol": part.protocol, "remoteID": part.remote_id,
        "remoteIDAttribute": part.remote_id_attribute, "documents": dict(part.documents), "shared": dict(part.shared),
    }  # fmt: skip
    return {
        **files,
        "part.yaml": folders.text(summary),
        "fragment.conf": part.fragment + "\n",
        "alone.conf": part.alone + "\n",
    }


def secrets_of(case: dict[str, Any]) -> dict[str, dict[str, str] | None]:
    """Secrets by name. `caBytes` generates a large CA bundle."""
    large = {"ca": {"ca.crt": "x" * case["caBytes"]}} if "caBytes" in case else {}
    return {**case["secrets"], **large}


@pytest.mark.parametrize("folder", folders.cases("render"))
def test_backend_renders_the_expected_files_or_fault(folder: Path, update_cases: bool) -> None:
    case = folders.given(folder)
    got = render(case)
    if isinstance(got, Fault):
        assert not any(
            value in got.message
            for data in case["secrets"].values()
            for value in (data or {}).values()
            if len(value) > 3
        )
        files = {"fault.yaml": folders.text({"reason": got.reason, "message": got.message})}
    else:
        files = golden_files(got, random="pair" in case)
    folders.compare(folder, files, update=update_cases)


def read_back(file: Path) -> Any:
    """The [ldap] and [identity] sections as the real oslo.config gives them to Keystone."""
    conf = cfg.ConfigOpts()
    conf.register_opts([cfg.StrOpt(name) for name in sorted(KNOWN)], "ldap")
    conf.register_opts([cfg.StrOpt("driver")], "identity")
    conf([], default_config_files=[str(file)], default_config_dirs=[])
    return conf


VISIBLE = st.characters(exclude_categories=("Cc", "Cs", "Zl", "Zp")).filter(lambda char: not has_invisible(char))
ONE_LINE = st.text(VISIBLE, min_size=1, max_size=30)
"""Invisible characters, such as a soft hyphen, are refused."""
TRICKY = st.text(st.sampled_from("\"'$%\\ #;=[]{}aé:"), min_size=1, max_size=12)


@pytest.mark.slow
@pytest.mark.case("B02", "K7", "C12")
@settings(max_examples=150)
@examples(password=ONE_LINE | TRICKY, filter=ONE_LINE | TRICKY, extra=ONE_LINE | TRICKY)
def test_oslo_config_reads_values_back_unchanged(
    tmp_path_factory: pytest.TempPathFactory, password: str, filter: str, extra: str
) -> None:
    obj = with_field("ldap.users.filter", filter)
    obj["spec"]["extraOptions"] = {"group_desc_attribute": extra}
    got = project(KIND.parse(obj), bind_inputs(password.encode()))
    assert isinstance(got, Projected)
    file = tmp_path_factory.getbasetemp() / "keystone.corp.conf"
    file.write_bytes(got.files[conf_key("corp")])
    conf = read_back(file)
    assert (conf.ldap.password, conf.ldap.user_filter, conf.ldap.group_desc_attribute) == (password, filter, extra)
    assert conf.identity.driver == "ldap"


@pytest.mark.case("B09", "C4")
def test_digest_depends_only_on_content() -> None:
    first = with_field("extraOptions", {"page_size": "5", "chase_referrals": "false"})
    second = with_field("extraOptions", {"chase_referrals": "false", "page_size": "5"})
    digests = [project(KIND.parse(item), bind_inputs()) for item in (first, second)]
    rotated = project(KIND.parse(first), bind_inputs(b"other"))
    assert isinstance(digests[0], Projected)
    assert digests[0] == digests[1] != rotated


@pytest.mark.case("P2")
def test_projection_repr_has_no_password() -> None:
    assert "s3cret" not in repr(project(KIND.parse(with_field("extraOptions", {})), bind_inputs()))


@pytest.mark.parametrize("domain", ["corp", "keystone.x", "a-ca.pem", "keystone.corp"])
def test_the_ca_file_is_never_taken_for_a_domain_file(domain: str) -> None:
    """Keystone scans its folder for keystone.*.conf."""
    name = ca_key(domain)
    assert not (name.startswith("keystone.") and name.endswith(".conf"))
    assert conf_key(domain) == f"keystone.{domain}.conf"


def test_invalid_text_is_a_fault_not_an_exception() -> None:
    """A binary password or a lone surrogate never fails the Keystone's reconcile."""
    binary = project(KIND.parse(with_field("extraOptions", {})), bind_inputs(b"\xff\xfe"))
    lone = project(KIND.parse(with_field("ldap.users.filter", "\ud800")), bind_inputs())
    assert [fault.reason for fault in (binary, lone) if isinstance(fault, Fault)] == ["UnsafeValue", "UnsafeValue"]
