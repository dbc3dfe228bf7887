"""Validation of `--federation-metadata-allow-cidrs` in `moorage run` and `moorage up`."""

import pytest
from tests.cli.conftest import Run

from moorage.cli.options import allowed_networks
from moorage.core.addresses import parse_networks
from moorage.core.errors import InputError

FLAG = "--federation-metadata-allow-cidrs"
ALIAS = "--allow-private-networks"


@pytest.mark.case("S6")
@pytest.mark.parametrize("flag", [FLAG, ALIAS])
@pytest.mark.parametrize("command", ["run", "up"])
def test_invalid_network_exits_2_before_starting(moorage: Run, command: str, flag: str) -> None:
    done = moorage(command, flag, "10.0.0.0/8,0.0.0.0/0")
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr == f"error: {ALIAS} / {FLAG}: 0.0.0.0/0 matches every address; name the provider's network\n"


@pytest.mark.parametrize("text", ["10.0.0.0/8,", "nonsense", "10.0.0.1", "169.254.0.0/16"])
def test_error_names_the_flag(text: str) -> None:
    with pytest.raises(InputError, match=FLAG):
        allowed_networks(text)


def test_blank_value_is_empty_and_a_list_is_parsed() -> None:
    assert allowed_networks(" ") == ()
    assert allowed_networks("10.0.0.0/8, 127.0.0.10/32") == parse_networks("10.0.0.0/8,127.0.0.10/32")
