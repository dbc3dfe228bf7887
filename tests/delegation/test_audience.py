"""Narrow a token whose service has several names in the catalog."""

import pytest

from moorage.delegation.errors import ApiError
from moorage.delegation.tokens.audience import narrow_audience

CATALOG = {"block-storage", "volumev3", "image"}


@pytest.mark.parametrize("requested", ["block-storage", "volumev3", "volume"])
@pytest.mark.parametrize("held", ["block-storage", "volumev3"])
def test_alias_keeps_the_current_name(requested, held):
    assert narrow_audience([requested], CATALOG, [held, "image"]) == [held]


def test_alias_cannot_widen():
    with pytest.raises(ApiError, match="widened"):
        narrow_audience(["volumev3"], CATALOG, ["image"])
