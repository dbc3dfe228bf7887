import pytest
from tests.keystone.project.harness import opened


@pytest.fixture
async def teams(tmp_path):
    async with opened(tmp_path) as found:
        yield found
