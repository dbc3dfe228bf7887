"""Properties of the HTTP API, of role arithmetic and of the parsers."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from tests.delegation.histories import run_history
from tests.delegation.parsers import TARGETS
from tests.delegation.static_keystone import ROLES

from moorage.delegation.errors import ApiError
from moorage.delegation.roles import expand, narrow_roles


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(5))
async def test_authority_never_widens(tmp_path, seed):
    assert await run_history(tmp_path, seed) >= 5


@given(st.sets(st.sampled_from(ROLES)), st.dictionaries(st.sampled_from(ROLES), st.frozensets(st.sampled_from(ROLES))))
def test_expansion_is_exactly_reachability_even_with_cycles(start, implied):
    expected = set(start)
    for _ in ROLES:
        expected = expected.union(*(implied.get(role, ()) for role in expected))
    assert expand(start, implied) == expected


@pytest.mark.case("T75")
@pytest.mark.parametrize("name", ["x,admin", "admin ", "x\nadmin"])
def test_a_role_name_that_would_split_in_a_header_is_never_issued(name):
    with pytest.raises(ApiError, match="scope"):
        narrow_roles({"1": name, "2": "reader"}, "")


@pytest.mark.parametrize("name", TARGETS)
@given(position=st.integers(0, 200), length=st.integers(0, 10), noise=st.binary(max_size=10))
def test_parsers_accept_or_refuse_mutated_input_cleanly(name, position, length, noise):
    check, sample = TARGETS[name]
    assert check(sample)
    position %= len(sample)
    check(sample[:position] + noise + sample[position + length :])
