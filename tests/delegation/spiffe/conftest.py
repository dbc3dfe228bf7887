import pytest

from moorage.delegation.config import SpiffeOptions
from moorage.delegation.spiffe.bundles import TrustBundles
from moorage.delegation.spiffe.dev import DevAuthority


@pytest.fixture
def ca(tmp_path):
    DevAuthority.create(tmp_path / "ca", "td")
    return DevAuthority.load(tmp_path / "ca")


@pytest.fixture
def other_ca(tmp_path):
    return DevAuthority.create(tmp_path / "other", "td")


@pytest.fixture
async def bundles(ca):
    bundles = TrustBundles(SpiffeOptions(trust_domain="td", bundle_file=ca.directory / "bundle.json"))
    await bundles.refresh()
    yield bundles
    await bundles.close()
