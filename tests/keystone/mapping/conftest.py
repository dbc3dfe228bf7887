"""Keystone's own rule processor, one process for a test session."""

from collections.abc import Iterator

import pytest
from tests.real.fixtures import real_keystone
from tests.real.ruleprocessor import RuleProcessor, rule_processor

__all__ = ["real_keystone", "real_rule_processor"]


@pytest.fixture(scope="session")
def real_rule_processor() -> Iterator[RuleProcessor]:
    """Keystone 30's RuleProcessor and mapping schema."""
    with rule_processor() as found:
        yield found
