"""`moorage delegation configure`."""

import configparser
import json
import shlex

import pytest
from click.testing import CliRunner
from tests.delegation.harness import configure

from moorage.cli.delegation import command
from moorage.core.errors import InputError
from moorage.delegation.admin.snippets import SERVICE_TYPES


@pytest.fixture
def run(tmp_path):
    configure(tmp_path, "http://127.0.0.1:9")

    def run(*words):
        arguments = ["configure", *words, "--config", str(tmp_path / "delegation.conf"), "-o", "json"]
        return json.loads(CliRunner().invoke(command, arguments, catch_exceptions=False).stdout)

    return run


def merged(snippets, suffix=".conf"):
    parser = configparser.ConfigParser(interpolation=None, strict=False)
    for snippet in snippets:
        if snippet["target"].endswith(suffix):
            parser.read_string(snippet["text"])
    return parser


def authtoken(snippets):
    return merged(snippets)["keystone_authtoken"]


@pytest.mark.parametrize(
    ("words", "paste_file", "types"),
    [
        ("nova", "api-paste.ini", {"compute"}),
        ("trove", "api-paste.ini", {"database"}),
        ("cinder", "api-paste.ini", {"block-storage", "volumev3"}),
        ("heat", "api-paste.ini", {"orchestration", "cloudformation"}),
        ("glance", "glance-api-paste.ini", {"image"}),
        ("barbican", "barbican-api-paste.ini", {"key-manager"}),
        ("billing --service-type invoices", "api-paste.ini", {"invoices"}),
    ],
)
def test_default_route_is_the_filter(run, words, paste_file, types):
    snippets = run(*words.split())
    conf = merged(snippets)

    assert merged(snippets, paste_file)["filter:authtoken"]["paste.filter_factory"].startswith("moorage_auth.")
    assert types <= set(conf["delegation_auth"]["service_types"].split(","))
    assert "keystone_authtoken" not in conf


@pytest.mark.parametrize("service", ["aodh", "mistral", "ironic", "zaqar"])
def test_service_that_cannot_load_the_filter_gets_the_facade(run, service):
    snippets = run(service)

    assert "/services/" in authtoken(snippets)["auth_url"]
    assert "availability" in str(snippets)


def test_octavia_loads_the_filter_through_a_wsgi_module(run):
    snippets = run("octavia")

    assert merged(snippets).sections() == ["delegation_auth"]
    assert merged(snippets, ".ini")["uwsgi"]["module"] == "moorage_auth.octavia_wsgi:application"


def test_magnum_loads_the_filter_and_can_keep_the_facade(run):
    factory = merged(run("magnum"), "api-paste.ini")["filter:authtoken"]["paste.filter_factory"]

    assert factory == "moorage_auth.magnum_filter:filter_factory"
    assert "/services/" in authtoken(run("magnum", "--route", "facade"))["auth_url"]


def test_placement_needs_no_change(run):
    assert merged(run("placement")).sections() == []


def test_cinder_names_the_field_of_its_resource(run):
    assert "spec.delegation.publicEndpoint" in str(run("cinder"))


@pytest.mark.parametrize("service", SERVICE_TYPES)
def test_snippets_parse_and_name_the_service_type(run, service):
    snippets = run(service, "--route", "facade")
    assert authtoken(snippets)["auth_url"].endswith(f"/services/{SERVICE_TYPES[service]}/v3")
    for snippet in snippets:
        if snippet["text"].startswith("moorage delegation client create"):
            create = command.commands["client"].commands["create"]
            parsed = create.make_context("create", shlex.split(snippet["text"].replace("\\\n", ""))[4:]).params
            assert parsed["spiffe_ids"] == (f"spiffe://cloud.test/service/{service}",)


def test_services_never_share_a_cache_secret(run):
    assert len({authtoken(run("cinder", "--route", "facade"))["memcache_secret_key"] for _ in range(2)}) == 2


@pytest.mark.parametrize(
    "words",
    [
        ("../other",),
        ("nvoa",),
        ("keystone",),
        ("nova", "--service-type", "a\nb"),
        ("heat", "--spiffe-id", "spiffe://a/$(id)"),
        ("heat", "--svid-cert", "a\n[DEFAULT]"),
    ],
)
def test_unsafe_input_is_refused(run, words):
    with pytest.raises(InputError):
        run(*words)
