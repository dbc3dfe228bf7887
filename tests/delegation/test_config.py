"""A bad configuration stops start-up and names the option."""

from uuid import UUID

import pytest
from oslo_config import cfg
from tests.delegation.harness import configure

from moorage.core.errors import InputError
from moorage.delegation.bootstrap import create_store
from moorage.delegation.config import load_config
from moorage.delegation.master_key import generate_master_key

KEYSTONE = "http://keystone.test"


@pytest.mark.parametrize(
    ("section", "option", "value"),
    [
        ("oauth2", "public_endpoint", None),
        ("oauth2", "public_endpoint", "cloud.test"),
        ("oauth2", "signing_algorithm", "HS256"),
        ("keystone", "auth_url", "https://user:hunter2@keystone.test"),
        ("keystone", "password", "hunter2"),
        ("keystone", "password_file", "missing"),
        ("keystone", "domain_name", "Default"),
        ("delegation", "service_token_lifetime", 3601),
        ("delegation", "resolver_spiffe_ids", "*"),
        ("os_trust", "services", "alarming:CLIENT_ID:USER_ID"),
        ("os_trust", "services", f"alarming:{UUID(int=1)}"),
        ("os_trust", "services", f"alarming:{UUID(int=1)}:a, alarming:{UUID(int=2)}:b"),
        ("spiffe", "bundle_endpoint", "https://second-source.test"),
        ("storage", "backend", "etcd"),
        ("interface_public", "tcp_address", "8443"),
        ("rate_limit_global_ip", "burst_size", 0),
    ],
)
def test_an_invalid_option_is_named(tmp_path, section, option, value):
    with pytest.raises(InputError) as error:
        configure(tmp_path, KEYSTONE, **{section: {option: value}})
    assert error.value.why.startswith(section)
    assert option in error.value.why
    assert "hunter2" not in str(error.value)


@pytest.mark.parametrize("text", ["\nhunter2", "[keystone]\nhunter2", "[keystone]\n[keystone"])
def test_a_syntax_error_gives_the_line_but_not_its_content(tmp_path, text):
    (tmp_path / "bad.conf").write_text(text)
    with pytest.raises(InputError, match=r"bad\.conf:2") as error:
        load_config(tmp_path / "bad.conf")
    assert "hunter2" not in str(error.value)


def load_username(directory, text):
    configure(directory, KEYSTONE)
    path = directory / "delegation.conf"
    path.write_text(path.read_text().replace("username = delegation", f"username = {text}"))
    return load_config(path).keystone.username


@pytest.mark.parametrize(
    "text", ['"a"', "'a'", '" a "', '"a #b ;c"', "\"'a'\"", '"a"b"', "\"a'", 'a"b"', "a#b", r'"a\n"', '"a"\n  "b"']
)
def test_quotes_mean_what_they_do_in_oslo_config(tmp_path, text):
    username, sections = load_username(tmp_path, text), {}
    cfg.ConfigParser(str(tmp_path / "delegation.conf"), sections).parse()
    assert [username] == sections["keystone"]["username"]


@pytest.mark.parametrize(("text", "value"), [("a # b", "a"), ("a\t; b", "a"), ('"a # b" # "c"', "a # b")])
def test_a_comment_may_follow_a_value(tmp_path, text, value):
    assert load_username(tmp_path, text) == value


def test_empty_quotes_mean_unset(tmp_path):
    assert configure(tmp_path, KEYSTONE, keystone={"project_name": '""'}).keystone.project_name is None


def test_a_file_saved_on_windows_reads_the_same(tmp_path):
    config, path = configure(tmp_path, KEYSTONE), tmp_path / "delegation.conf"
    path.write_text(path.read_text(), encoding="utf-8-sig", newline="\r\n")
    assert load_config(path) == config


@pytest.mark.parametrize("key", [generate_master_key, lambda: b"short", bytes])
async def test_a_store_refuses_another_master_key(tmp_path, key):
    config = configure(tmp_path, KEYSTONE)
    await create_store(config)
    (tmp_path / "master.key").write_bytes(key())
    with pytest.raises(InputError, match="master_key_file"):
        await create_store(config)


def load_with(tmp_path, snippet):
    configure(tmp_path, KEYSTONE, delegation={"grace_period": 5})
    path = tmp_path / "delegation.conf"
    path.write_text(f"{path.read_text()}\n{snippet}\n")
    return load_config(path)


def test_an_appended_section_adds_its_options(tmp_path):
    options = load_with(tmp_path, "[delegation]\npurge_disabled_after_days = 7").delegation
    assert (options.grace_period, options.purge_disabled_after_days) == (5, 7)


@pytest.mark.parametrize(
    ("snippet", "message"),
    [
        ("[delegation]\ngrace_period = 6", "section also sets grace_period"),
        ("[delegation]\naudit_stdout = hunter2\naudit_stdout = hunter2", "already set"),
        ("[delegation]\ngrace_peroid = hunter2", "Did you mean grace_period?"),
        ("[delegaton]\ngrace_period = hunter2", "Did you mean delegation?"),
        ("[workload_issuer.ci]\npreset = gitlab\ncafile = hunter2", "Did you mean ca_file?"),
        ("[keystone]\naudit_stdout = hunter2", "Move audit_stdout to [delegation]"),
        ("[DEFAULT]\naudit_stdout = hunter2", "Move audit_stdout to [delegation]"),
        pytest.param("#" * 2**20, "larger than 1 MiB", id="huge"),
    ],
)
def test_a_slip_gets_advice(tmp_path, snippet, message):
    with pytest.raises(InputError) as error:
        load_with(tmp_path, snippet)
    assert message in str(error.value)
    assert "hunter2" not in str(error.value)
