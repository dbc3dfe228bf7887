"""The operator's Pocket-ID settings, which come from its environment."""

from datetime import UTC
from zoneinfo import ZoneInfo

import pytest

from moorage.pocketid.settings import settings


@pytest.mark.parametrize("name", ["Europe/Berlin", ":Europe/Berlin"])
def test_time_zone_is_read(name):
    assert settings({"TZ": name}).zone == ZoneInfo("Europe/Berlin")


@pytest.mark.parametrize("name", ["", "Europe/Berln", "Europe", "UTC0", ":/etc/localtime"])
def test_unknown_time_zone_is_utc(name):
    assert settings({"TZ": name}).zone == UTC
