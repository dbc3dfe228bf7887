"""Apache configuration text, read back by the real server."""

import base64
import http.client
import string
from collections.abc import Iterator
from pathlib import Path
from urllib.parse import quote

import pytest
from hypothesis import HealthCheck, settings
from hypothesis import given as examples
from hypothesis import strategies as st
from tests.e2e.federation.sidecar import CONFIG, sidecar
from tests.real.apache import syntax_errors

from moorage.render.apache import PREAMBLE, UnsafeText, directive, exact, section, text

ADDRESS = "127.0.55.1"
PRINTABLE = string.ascii_letters + string.digits + string.punctuation + " "
ONE_LINE = st.text(st.characters(exclude_categories=("Cc", "Cs", "Zl", "Zp")), min_size=1, max_size=40)
TRICKY = st.text(st.sampled_from("\"'$\\{}%#<> `!;=é€PATHCONFIG_"), min_size=1, max_size=24)
FIXED = [
    *PRINTABLE, PRINTABLE, "${PATH}", "${POD_IP}", "$${PATH}", "\\${PATH}", "${MOORAGE_DOLLAR}{PATH}", "a${", "${}", "${a:b}", "\\", "\\\\",
    '\\"', '"', "a\\", "ü€𝄞", "# no comment", "exec:/bin/true", "%{PATH}e", "<IfDefine X>", "'quoted'", " edge ",
]  # fmt: skip


def base(lines: tuple[str, ...]) -> dict[str, bytes]:
    """Build a configuration whose responses show the variable VALUE in a header."""
    modules = [
        f"LoadModule {name}_module /usr/lib/apache2/modules/mod_{name}.so"
        for name in ("mpm_event", "authz_core", "env", "headers")
    ]
    head = [
        "ServerRoot /tmp", "PidFile /tmp/apache2.pid", "DefaultRuntimeDir /tmp", "Mutex file:/tmp default", "ServerName localhost",
        f"Listen {ADDRESS}:5050", "ErrorLog /dev/stderr", "LogLevel warn", "DocumentRoot /var/www/html", *modules,
        'Header always set X-Value "expr=%{base64:%{reqenv:VALUE}}"', *PREAMBLE,
    ]  # fmt: skip
    return {"httpd-base.conf": text([head, lines]).encode()}


def read_back(folder: Path, lines: tuple[str, ...], paths: list[str]) -> list[str]:
    """Start Apache, and return the value that it has for each path."""
    (folder / "run").mkdir(parents=True)
    files = {f"{CONFIG}/{name}": content for name, content in base(lines).items()}
    with sidecar(folder, files, folder / "run" / "x.sock", address=ADDRESS):
        return [base64.b64decode(value).decode() for value in _values(paths)]


def _values(paths: list[str]) -> Iterator[str]:
    connection = http.client.HTTPConnection(ADDRESS, 5050, timeout=30)
    try:
        for path in paths:
            connection.request("GET", path)
            response = connection.getresponse()
            response.read()
            yield response.headers.get("X-Value", "")
    finally:
        connection.close()


@pytest.mark.case("C12", "B18")
@settings(max_examples=3, deadline=None, suppress_health_check=list(HealthCheck))
@examples(st.lists(ONE_LINE | TRICKY, min_size=150, max_size=200))
@pytest.mark.e2e
def test_exact_values_survive_apache(tmp_path_factory: pytest.TempPathFactory, drawn: list[str]) -> None:
    values = [*FIXED, *drawn]
    lines = [
        line
        for i, value in enumerate(values)
        for line in section("Location", f"/{i}/", (exact("SetEnv", "VALUE", value),))
    ]
    found = read_back(tmp_path_factory.mktemp("apache"), tuple(lines), [f"/{i}/" for i in range(len(values))])
    assert found == values


@pytest.mark.e2e
def test_plain_directive_values_survive_apache(tmp_path: Path) -> None:
    """Values with `${` are left out, because `directive` refuses them."""
    values = [value for value in FIXED if "${" not in value]
    lines = [
        line
        for i, value in enumerate(values)
        for line in section("Location", f"/{i}/", (directive("SetEnv", "VALUE", value),))
    ]
    assert read_back(tmp_path, tuple(lines), [f"/{i}/" for i in range(len(values))]) == values


@pytest.mark.e2e
def test_section_matches_exactly_its_path(tmp_path: Path) -> None:
    """Characters of shell patterns and path syntax cannot be literal there."""
    names = [char for char in PRINTABLE if char not in "*?[]/.%\\"]
    lines = [
        line
        for name in names
        for line in section("Location", f"/{name}x", (directive("SetEnv", "VALUE", f"is {name}"),))
    ]
    assert read_back(tmp_path, tuple(lines), [quote(f"/{name}x") for name in names]) == [f"is {name}" for name in names]


@pytest.mark.e2e
def test_apache_logs_no_warning(tmp_path: Path) -> None:
    """Its warning about an undefined variable would show part of a secret."""
    lines = tuple(exact("SetEnv", f"V{i}", value) for i, value in enumerate(FIXED))
    assert syntax_errors(tmp_path, base(lines)) == []


@pytest.mark.case("A2", "B18")
@pytest.mark.parametrize("value", ["", "a\nb", "a\rb", "\0", "\t", "\x7f", "\x85", "\u2028", "\ud800"])
def test_empty_or_control_value_is_refused_without_showing_it(value: str) -> None:
    for write in (directive, exact):
        with pytest.raises(UnsafeText) as refused:
            write("OIDCClientID", value)
        assert str(refused.value) in (
            "OIDCClientID: a value is empty",
            "OIDCClientID: a value holds a control character",
        )


def test_variable_is_refused_where_it_would_be_expanded() -> None:
    """A directive that gets the raw line expands twice, so only `exact` takes `${`."""
    with pytest.raises(UnsafeText, match=r"contains \$\{"):
        directive("Require", "claim", "aud:${PATH}")
    with pytest.raises(UnsafeText):
        section("Location", "/${PATH}", ())


@pytest.mark.parametrize("name", ["", "A B", "A\nB", "</Location", "#"])
def test_invalid_directive_name_is_refused(name: str) -> None:
    with pytest.raises(UnsafeText):
        directive(name, "x")


@pytest.mark.parametrize("encode", [directive, exact])
@pytest.mark.parametrize(
    "name", ["OIDCCryptoPassphrase", "OIDCClientSecret", "OIDCOAuthClientSecret", "AuthLDAPBindPassword"]
)
def test_a_secret_that_would_run_as_a_command_is_refused(encode, name):
    with pytest.raises(UnsafeText) as error:
        encode(name, "exec:/bin/echo hidden")
    assert error.value.directive == name
    assert "hidden" not in str(error.value)
