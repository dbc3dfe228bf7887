"""Refuse to prune a backend or project whose manifest may be among the input that was not understood."""

from collections.abc import Collection, Iterator, Sequence
from pathlib import Path

from moorage.app.connection.kind_names import KIND_NAMES
from moorage.app.offline.lint import lint_manifests
from moorage.app.plan.resources import MANAGED_KINDS
from moorage.core.errors import InputError
from moorage.core.listing import join_limited
from moorage.core.meta import Key
from moorage.runtime.manifests.files import Manifest, readable_in
from moorage.runtime.manifests.gitops import has_key
from moorage.runtime.manifests.notes import Hidden, Note, Unread


def check_prunable(backends: Collection[Key], manifests: Sequence[Manifest], skipped: Sequence[Note]) -> None:
    """Raise InputError unless it is certain that the input lacks these backends."""
    doubts = [*_unclear_documents(manifests), *_skipped_input(skipped, backends)]
    if not doubts:
        return

    names = join_limited(sorted(backends), 20)
    why = f"would delete {names}, which this input may still declare: {'; '.join(doubts)}"
    raise InputError("--prune", why, "Correct or remove that input, name only the other files, or omit --prune")


def _unclear_documents(manifests: Sequence[Manifest]) -> Iterator[str]:
    """Describe the documents that may be backends with a mistyped kind.

    A backend with a wrong kind has fields that the kind lacks, or still refers to its Keystone.
    """
    ours = {kind.kind for kind in KIND_NAMES}
    others = [item for item in manifests if item.kind not in MANAGED_KINDS]

    for item in others:
        is_known = item.kind in (*ours, "CustomResourceDefinition")
        if not is_known and has_key(item.object, "keystoneRef"):
            yield f"{item.place} has a keystoneRef, but its kind is {item.kind}"

    unknown = [finding for finding in lint_manifests(others, ()).findings if finding.rule == "UnknownField"]
    for finding in unknown[:1]:
        yield f"{finding.file} (document {finding.document}) has {finding.path}, but its kind is {finding.kind}"


def _skipped_input(skipped: Sequence[Note], backends: Collection[Key]) -> Iterator[str]:
    names = {key.name for key in backends}

    for note in skipped:
        if isinstance(note, Unread):
            yield f"{note.file} ({note.message})"
        elif isinstance(note, Hidden):  # the state may hold a resource from a file that is now skipped
            for item in readable_in(Path(note.file)):
                if item.kind in MANAGED_KINDS and item.key.name in names:
                    yield f"{item.file} is hidden"
