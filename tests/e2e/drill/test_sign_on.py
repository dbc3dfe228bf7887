"""The health drill for OIDC and SAML backends."""

import pytest

from .drill import exercises
from .sign_on import ROWS, open_site

pytestmark = [pytest.mark.e2e, pytest.mark.conformance, pytest.mark.acceptance, pytest.mark.timeout(900)]


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    with open_site(tmp_path_factory.mktemp("sign-on")) as opened:
        yield opened


@exercises(ROWS)
def test_drill(site, row, exercise):
    site.backend = row.name
    exercise(site, row)
