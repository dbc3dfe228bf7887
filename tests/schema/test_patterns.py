"""CRD patterns are untrusted, and run in the API server's event loop."""

import pytest

from moorage.schema.gopattern import BadPattern, compile_pattern
from moorage.schema.structural import Structural


def test_catastrophic_pattern_runs_in_linear_time() -> None:
    """A backtracking engine would never finish."""
    schema = Structural.compile({"type": "string", "pattern": "^(a+)+$"})
    assert schema.validate("a" * 100_000 + "b").errors
    assert not schema.validate("a" * 100_000).errors


@pytest.mark.parametrize("source", ["a(?=b)", "(", "[a", "a**", "a{1001}", "\\"])
def test_pattern_that_go_refuses_is_refused(source: str) -> None:
    with pytest.raises(BadPattern, match=r"^\w+"):
        compile_pattern(source)


def test_lone_surrogate_is_searchable() -> None:
    assert compile_pattern("^a.b$").search("a\ud800b")
    assert not compile_pattern("^ab$").search("a\ud800b")


def test_dollar_does_not_match_before_a_final_newline() -> None:
    assert not compile_pattern("^a$").search("a\n")
