"""Validate manifests of all systems offline."""

from __future__ import annotations

from collections.abc import Iterable, Sequence

from moorage.app.systems import admissions_of
from moorage.runtime import manifests
from moorage.runtime.offline import Finding, LintResult, Placed, kinds_in, lint


def lint_files(paths: Sequence[str], old: Sequence[str]) -> LintResult:
    placed = [(m.file, m.document, m.object) for m in manifests.read(paths)]
    stored = [m.object for m in manifests.read(old)]
    needed = kinds_in([*(obj for _, _, obj in placed), *stored])
    result = lint(placed, stored, admissions_of(needed))
    return result._replace(findings=(*result.findings, *_secret_warnings(result, placed)))


def _secret_warnings(result: LintResult, placed: Iterable[Placed]) -> Iterable[Finding]:
    """Report problems with the input's Secrets on the backends that reference them."""
    if not any(obj["kind"] == "KeystoneIdentityBackend" for obj in result.admitted):
        return
    from moorage.keystone.secret_warnings import find_secret_warnings

    for key, why in find_secret_warnings(result.admitted, result.others):
        file, document = next(
            (file, document)
            for file, document, obj in placed
            if obj["kind"] == "KeystoneIdentityBackend"
            and (obj["metadata"].get("namespace") or "default", obj["metadata"]["name"]) == (key.namespace, key.name)
        )
        kind = "KeystoneIdentityBackend"
        yield Finding(file, document, kind, key.namespace, key.name, "warning", why.partition(":")[0], "Secret", why)
