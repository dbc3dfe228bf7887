"""Every demo script can be loaded. Most demos run only in `make acceptance`, which would find a broken import late."""

import subprocess
import sys
from pathlib import Path

import pytest

DEMOS = Path(__file__).parents[1] / "demos"
SCRIPTS = [path for path in sorted(DEMOS.glob("*.py")) if '__name__ == "__main__"' in path.read_text()]
LOAD_WITHOUT_RUNNING = "import runpy, sys; runpy.run_path(sys.argv[1])"


@pytest.mark.slow
@pytest.mark.parametrize("script", SCRIPTS, ids=lambda path: path.stem)
def test_a_demo_finds_everything_that_it_imports(script):
    argv = [sys.executable, "-c", LOAD_WITHOUT_RUNNING, script]

    # As for a script, the only folder of the checkout on the import path is the script's own.
    result = subprocess.run(argv, cwd=DEMOS, capture_output=True, text=True, check=False)

    assert result.returncode == 0, result.stderr
