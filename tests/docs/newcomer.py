"""Follow pages in an empty home directory, and compare each command's output with what the page shows."""

import re
import subprocess
import sys
from collections.abc import Callable
from dataclasses import dataclass, field
from itertools import pairwise
from pathlib import Path

import yaml
from tests.docs.commands import blocks, fences, missing_lines
from tests.e2e.sign_on.cloud import run_with_link
from tests.real import glance
from tests.real.wheels import user_environment

from moorage.apiserver.patch import merge_patch
from moorage.node.images.store import default_cache

EXIT_STATUSES = {r"(^|: )error:|^next: check|cannot log in \(|but gets no role|not authorized": 1, "CUTS ACCESS": 4}
"""For a command whose output on the page has this pattern. Every other command must succeed."""
SUBJECT = "5f0c1b9e"
"""The user who logs in at the identity provider."""
AS_BOB = (
    "--os-username bob --os-password bob-password --os-user-domain-name corp"
    " --os-project-name research --os-project-domain-name corp"
)


def act_for_bob(shell, directory, *, after):
    """The pages assume that Bob creates a credential, and that his entry is deleted before he is offboarded."""
    if "--os-username alice" in after:
        shell.run(f"openstack {AS_BOB} application credential create nightly-build")
    elif "offboard bob" in after and "--dry-run" in after:
        with directory.connection() as connection:
            connection.delete("uid=bob,ou=people,dc=example,dc=org")


def apply_edit(home, block):
    """If a YAML block starts with `# In FILE`, merge it into the last resource of that file."""
    name = re.match(r"# In (?:~/)?(\S+)\n", block)
    if not name:
        return

    file = home / name[1]
    *others, last = yaml.safe_load_all(file.read_text())
    edited = merge_patch(last, yaml.safe_load(block))
    file.write_text(yaml.safe_dump_all([*others, edited]))


@dataclass
class Newcomer:
    home: Path
    addresses: dict[str, str] = field(default_factory=dict)
    """The test's server for each example address, in commands, edits and output."""
    answers: dict[str, str] = field(default_factory=dict)
    """For each command that would prompt, the options that answer it."""
    exports: list[str] = field(default_factory=list)
    browsers: dict[str, Callable[[str], str]] = field(default_factory=dict)
    """For each command that prints a link, a function that opens it and returns the page to paste."""

    def follow(self, page, language="bash", heading=""):
        """Yield each block after it has run, so that the caller can do the page's manual steps."""
        for (kind, block), (following, text) in pairwise([*fences(page, heading), ("", "")]):
            if kind == "yaml":
                apply_edit(self.home, self.localized(block))
            elif kind == language:
                self.run(block, shown=text if following == "text" else "")
                yield block

    def do(self, page, *headings, language="shell"):
        """Follow sections that need no manual step."""
        for heading in headings:
            assert list(self.follow(page, language, heading)), f"{page} has no commands under {heading!r}"

    def try_out(self, page, *headings, language="shell"):
        """Run the commands of sections whose output on the page is of another cloud, and return their output."""
        found = [block for heading in headings for block in blocks(page, heading, language)]
        assert found, f"{page} has no commands under {headings}"
        return "".join(map(self.run, found))

    def edit(self, file, patch):
        apply_edit(self.home, f"# In {file}\n{yaml.safe_dump(patch)}")

    def run(self, script, shown="", status=0):
        returned, output = self._paste(script)
        print(f"$ {script}\n{output}")

        expected = next((code for pattern, code in EXIT_STATUSES.items() if re.search(pattern, shown, re.M)), status)
        assert returned == expected, f"{script}\n{output}"
        assert missing_lines(self.localized(shown), output) == [], f"{script}\n{output}"
        return output

    def _paste(self, script):
        script = self.localized(script)
        for command, options in self.answers.items():
            script = script.replace(command, f"{command} {options}")

        environment = {name: value for name, value in user_environment().items() if not name.startswith("XDG_")}
        environment |= {"HOME": str(self.home), "MOORAGE_CACHE": str(default_cache().parent)}
        environment["PATH"] = f"{Path(sys.executable).parent}:{glance.environment()}/bin:{environment['PATH']}"

        argv = ["bash", "-euo", "pipefail", "-c", "\n".join([*self.exports, script])]
        options = {"cwd": self.home, "env": environment}
        if browser := next((browser for text, browser in self.browsers.items() if text in script), None):
            done = run_with_link(argv, browser, **options)
        else:
            done = subprocess.run(argv, input="", capture_output=True, text=True, check=False, **options)

        self.exports += [line for line in script.splitlines() if line.startswith("export ")]
        return done.returncode, done.stderr + done.stdout

    def localized(self, text):
        for example, real in (self.addresses | {"/home/you": str(self.home)}).items():
            text = text.replace(example, real)
        return text
