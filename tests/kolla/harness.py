"""The host that tools/testbeds/kolla runs. The tests run outside it, and send every command through enter.sh."""

import json
import re
import shlex
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Literal

from tests.docs.commands import ROOT, fences

_FILE_NAME = re.compile(r"# (\S*[./]\S+)\n")


@dataclass(frozen=True)
class Login:
    status: int
    user_id: str | None
    """None if the login was refused."""
    projects: list[str]
    page: str = field(default="", compare=False)
    """The start of a refusal."""


def run(script: str, *, stdin: str = "", status: int | None = 0) -> str:
    """Run a bash script in /root, and return both of its output streams. A `status` of None accepts any."""
    print(f"$ {script}", flush=True)
    argv = [str(ROOT / "tools/testbeds/kolla/enter.sh"), "bash", "-e", "-o", "pipefail", "-c", script]
    # Without a terminal, password prompts read the standard input.
    result = subprocess.run(
        argv,
        start_new_session=True,
        input=stdin,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        check=False,
    )
    print(result.stdout[-4000:], flush=True)

    assert status in (None, result.returncode), f"exit status {result.returncode}:\n{script}\n{result.stdout[-4000:]}"
    return result.stdout


def write(path: str, text: str) -> None:
    run(f"install -D -m 644 /dev/stdin {shlex.quote(path)}", stdin=text)


def scripts(page: str, heading: str, values: Mapping[str, str] | None = None) -> list[str]:
    """A section's shell blocks, with the page's example values replaced by the host's.

    Any other block whose first line is a path, as in `# cloud/ssd.yaml`, becomes a command that saves it.
    """
    found = []
    for language, block in fences(page, heading):
        if language in ("bash", "sh", "shell"):
            found.append(block)
        elif name := _FILE_NAME.match(block):
            found.append(f"install -D -m 644 /dev/stdin {name[1]} <<'END_OF_BLOCK'\n{block}END_OF_BLOCK\n")
    assert found, f"{page} has no commands under {heading}"

    for example, value in (values or {}).items():
        found = [script.replace(example, value) for script in found]
    return found


def follow(
    page: str, heading: str, values: Mapping[str, str] | None = None, *, stdin: str = "", status: int | None = 0
) -> str:
    """Run a section's blocks in one shell, which stops at the first failure."""
    return run("".join(scripts(page, heading, values)), stdin=stdin, status=status)


def reconfigure(tags: str) -> str:
    return run(f"kolla-ansible reconfigure -i inventory --tags {tags}")


def wait_for_api(port: int = 5000) -> None:
    """kolla-ansible can return before HAProxy uses a restarted API again."""
    run(f". /fixture/inside.sh; wait_for https://cloud.test:{port}/")


def log_in(kind: Literal["ldap", "oidc"], where: str, user: str) -> Login:
    """Log in to a domain with a password, or through a provider as a browser would."""
    wait_for_api()
    return Login(**json.loads(run(shlex.join(["log-in", kind, where, user]))))


def page_after_login(url: str, user: str) -> str:
    """Open a link, such as that of a test login, and fill in the provider's forms."""
    return run(shlex.join(["log-in", "page", url, user]))
