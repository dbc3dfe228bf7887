"""Guides that apply to one-machine mode need no kubectl."""

import re

from tests.docs.commands import PAGES, ROOT

KUBERNETES_ONLY = {
    f"docs/guides/{name}.md"
    for name in ("kubernetes", "backup-kubernetes", "gitops", "target-clusters", "switch-operators")
}
KUBERNETES_SECTION = "\n## On Kubernetes\n"
"""The last section of a page that covers both modes."""
_COMMAND = re.compile(r"(?:^\s*|[`(|;&] ?)kubectl +[-a-z].*", re.MULTILINE)


def test_one_machine_guides_have_no_kubectl_command() -> None:
    found = []
    for page in sorted({*PAGES} - KUBERNETES_ONLY):
        text = (ROOT / page).read_text().partition(KUBERNETES_SECTION)[0]
        found += [f"{page}: {command}" for command in _COMMAND.findall(text)]
    assert found == []
