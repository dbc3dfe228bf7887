"""Extract commands from Markdown: fenced bash blocks whole and indented blocks line by line, without comments.

A YAML block whose first line is a file name, as in `# rbd.yaml`, becomes a command that saves it under that name.
"""

import re
import textwrap
from collections.abc import Iterator
from pathlib import Path

ROOT = Path(__file__).parents[2]
PAGES = (
    "README.md",
    *sorted(str(path.relative_to(ROOT)) for path in (ROOT / "docs" / "guides").glob("*.md")),
    *sorted(str(path.relative_to(ROOT)) for path in (ROOT / "examples").glob("*/README.md")),
)
FEDERATED = (
    "docs/guides/oidc.md",
    "docs/guides/oidc-maintenance.md",
    "examples/keystone-oidc/README.md",
    "docs/guides/cannot-log-in.md",
    "docs/guides/saml.md",
    "examples/keystone-saml/README.md",
)
"""Pages that need providers, in this order: each continues from the one before."""
POCKETID = (
    "docs/guides/pocketid-adopt.md",
    "docs/guides/pocketid-client.md",
    "docs/guides/pocketid-rotation.md",
    "examples/pocketid-client/README.md",
    "examples/pocketid-api/README.md",
)
"""Pages that need a Pocket-ID, in this order: the first one begins on an empty machine."""
POCKETID_KEYSTONE = ("docs/guides/pocketid-keystone.md", "examples/pocketid-keystone/README.md")
"""Pages that need a Pocket-ID and a Keystone behind a gateway."""
DEPLOYED = ("docs/guides/pocketid-instance.md", "examples/pocketid-deployed/README.md")
"""Pages that need an image of a Pocket-ID."""
CINDER = (
    "examples/cinder/README.md",
    "docs/guides/cinder.md",
    "docs/guides/cinder-nfs.md",
    "docs/guides/cinder-backups.md",
    "docs/guides/cinder-troubleshooting.md",
    "docs/guides/cinder-maintenance.md",
)
"""Pages that need a Ceph cluster, in this order: each continues from the one before."""
KUBERNETES = "docs/guides/kubernetes.md"
"""The page whose commands tests/cluster runs."""
ONE_MACHINE_PATH = tuple(
    f"docs/guides/{name}.md"
    for name in ("tutorial", "one-machine", "keystone", "ldap", "oidc", "roles", "not-ready", "backup")
)
"""Pages that build up one cloud, which test_path.py runs in this order."""
SETTINGS = "docs/guides/keystone-settings.md"
"""It continues from the directory of that path."""
TEAMS = "docs/guides/teams.md"
"""The page whose commands tests/e2e/teams runs."""
FIRST_PAGES = (
    "docs/guides/install.md",
    "README.md",
    *(f"docs/guides/{name}.md" for name in ("tutorial", "one-machine", "keystone", "ldap-maintenance")),
)
"""A new user's pages, which tests/installed runs in this order."""
PROGRAMS = ("moorage", "kubectl", "make", "export", "KEEP=1")
_FENCE = re.compile(r"^```(\w*)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_ANY_FENCE = re.compile(r"^( *)```(\w*)\n(.*?)^\1```$", re.MULTILINE | re.DOTALL)
_FILE_NAME = re.compile(r"# ([\w-]+\.yaml)\n")
_ELLIPSIS_OR_AGE = re.compile(r"\.\.\.| \d+s ")


def commands(page: str, heading: str = "") -> list[str]:
    """The commands of a page, or of the section under one heading, in their order."""
    text = _section(page, heading)
    places = [(match.start(), block_commands(match[1], match[2])) for match in _FENCE.finditer(text)]
    plain = _FENCE.sub(lambda match: " " * len(match[0]), text)
    for match in re.finditer(r"^    (\S.*)$", plain, re.MULTILINE):
        if match[1].split()[0] in PROGRAMS:
            places.append((match.start(), list(_lines(match[1]))))
    return [command for _, found in sorted(places) for command in found]


def fences(page: str, heading: str = "") -> list[tuple[str, str]]:
    """The language and the text of each fenced block of a page or a section, also of those in a list."""
    return [(language, textwrap.dedent(block)) for _, language, block in _ANY_FENCE.findall(_section(page, heading))]


def blocks(page: str, heading: str = "", language: str = "bash") -> list[str]:
    """The fenced blocks of a page or a section, exactly as a reader would paste them."""
    return [block for found, block in fences(page, heading) if found == language]


def missing_lines(shown: str, output: str) -> list[str]:
    """The lines that a page shows and the output lacks. Spacing and ages may differ, and `...` matches anything."""
    output = re.sub(" +", " ", output)

    def pattern(line: str) -> str:
        return ".*".join(re.escape(" ".join(part.split())) for part in _ELLIPSIS_OR_AGE.split(line))

    return [line for line in shown.splitlines() if not re.search(pattern(line), output)]


def block_commands(language: str, block: str) -> list[str]:
    if language in ("bash", "sh"):
        return list(_lines(block))
    if language == "yaml" and (name := _FILE_NAME.match(block)):
        return [f"cat > {name[1]} <<'EOF'\n{block}EOF"]
    return []


def _section(page: str, heading: str) -> str:
    text = (ROOT / page).read_text()
    return re.split(r"^##+ ", text.split(f"# {heading}\n")[1], flags=re.MULTILINE)[0] if heading else text


def _lines(block: str) -> Iterator[str]:
    """Yield the commands of a block, joining continued lines and skipping comments."""
    for line in block.replace("\\\n", " ").splitlines():
        bare = re.sub(r"\s+#\s.*$", "", line).strip()
        if bare and not bare.startswith("#"):
            yield re.sub(r"\s{2,}", " ", bare)
