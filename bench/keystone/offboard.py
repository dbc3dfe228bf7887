"""Requests of `moorage keystone offboard` in a cloud of 10,000 users, compared with 1,000.

Each run is a whole process against a fake Keystone. Every user has a role, credentials and a trust, and a tenth are administrators.
The user who leaves is a federated administrator, and is found by name.
The fake returns all users at once. A Keystone that pages its lists needs one more request for each page.
"""

import subprocess
import sys
from pathlib import Path

from tests.fakes.keystone.permissive import serving
from tests.keystone.audit.running import environment
from tests.keystone.offboarding.fake_cloud import FakeCloud

from bench.harness.plan import Plan
from bench.harness.table import Row


def measure(plan: Plan) -> list[Row]:
    few = max(plan.count(1000), 20)
    baseline = _requests(few, plan.folder)
    requests = _requests(10 * few, plan.folder)

    title = f"offboarding one of {10 * few} users, requests"
    return [
        Row(title, str(requests), f"{baseline} ({few})", f"{requests - baseline} more", "0 more", requests == baseline)
    ]


def _requests(users: int, folder: Path) -> int:
    with serving(fake=FakeCloud()) as fake:
        for number in range(users):
            user = fake.add_user(f"user-{number}", "federated")
            fake.add_access(user)
            if number % 10 == 0:
                fake.assign(user, "admin")

        argv = [sys.executable, "-m", "moorage.cli", "keystone", "offboard", "user-0", "--yes"]
        subprocess.run(argv, env=environment(folder, fake.environment), capture_output=True, check=True)

    return len(fake.requests)
