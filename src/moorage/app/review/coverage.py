"""Say what a review covers, in the same words in every format."""

import subprocess
from collections.abc import Sequence
from pathlib import Path

from moorage.keystone.review.folding import people_in
from moorage.keystone.review.model import Review


def commit_of(paths: Sequence[str]) -> str:
    """Describe the manifests' version in git, or return "" unless one repository has them all."""
    absolute = [Path(path).resolve() for path in paths]
    if not paths or "-" in paths:
        return ""

    def git(*arguments: str | Path) -> str:
        folder = absolute[0] if absolute[0].is_dir() else absolute[0].parent
        argv = ["git", "--literal-pathspecs", "--no-optional-locks", *arguments]
        done = subprocess.run(argv, cwd=folder, capture_output=True, check=True)  # noqa: S603 - no shell
        return done.stdout.decode(errors="replace").strip()

    try:
        commit = git("rev-parse", "HEAD")
        git("ls-files", "--error-unmatch", "--", *absolute)
        is_edited = git("status", "--porcelain", "--untracked-files=all", "--", *absolute)
    except OSError, subprocess.CalledProcessError:
        return ""
    return f"{commit} with uncommitted changes" if is_edited else commit


def cloud_of(review: Review) -> str:
    return f"{review.coverage.cloud} ({review.url})" if review.coverage.cloud else review.url


def covered(review: Review) -> dict[str, str]:
    """Return each statement by its heading. The gaps are not among them."""
    coverage = review.coverage
    version = f"at commit {coverage.commit}" if coverage.commit else "not from one git commit"
    return {
        "Cloud": cloud_of(review),
        "Time": f"{coverage.time}, with Moorage {coverage.version}",
        "Login": coverage.login,
        "Covers": f"only {coverage.narrowed_to}" if coverage.narrowed_to else "all projects, domains, users and roles",
        "Manifests": f"{coverage.manifests}, {version}"
        if coverage.manifests
        else "none, so no role was checked against one",
    }


def summary(review: Review) -> str:
    """Count people, and not rows."""
    usable = [row for row in review.rows if row.is_usable]
    people = [row for row in usable if not row.person.is_group]
    groups = [row for row in usable if row.person.is_group]

    parts = [f"only {review.coverage.narrowed_to}"] if review.coverage.narrowed_to else []
    parts.append(
        f"{people_in(people)} with access, {people_in(r for r in people if r.is_admin)} of them with the role admin"
    )
    if groups:
        administrators = people_in(row for row in groups if row.is_admin)
        parts.append(f"groups with unknown members: {people_in(groups)} ({administrators} with the role admin)")

    if changes := review.changes:
        parts.append(
            f"{people_in(changes.gained)} gained and {people_in(changes.lost)} lost access since {changes.since}"
        )
        if changes.newly_seen:
            parts.append(f"{people_in(changes.newly_seen)} newly seen, whose access may be older")
        if changes.unconfirmed:
            parts.append(f"{people_in(changes.unconfirmed)} unconfirmed, who may still have access")
    if review.gaps:
        parts.append("the review is incomplete")
    return "; ".join(parts)
