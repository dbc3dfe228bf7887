"""Every identity and volume API test of Tempest passes, unless expected.yaml excludes it. A skip is not a pass."""

import pytest
from tests.e2e.tempest.harness import EXCLUDED, EXPECTED, configured

pytestmark = [pytest.mark.acceptance, pytest.mark.timeout(3600)]


@pytest.fixture(scope="module")
def tempest(tmp_path_factory):
    with configured(tmp_path_factory.mktemp("tempest")) as ready:
        yield ready


@pytest.mark.parametrize("api", EXPECTED["passed"])
def test_api(tempest, api):
    known = tempest.tests(api)
    assert {test for test in EXCLUDED if test.startswith(api)} <= known
    results = tempest.run(api, known - EXCLUDED)
    print(results.output)
    assert results.passed == known - EXCLUDED
    assert results.succeeded
    assert len(results.passed) == EXPECTED["passed"][api]
