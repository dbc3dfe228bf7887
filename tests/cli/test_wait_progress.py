"""The progress lines of `moorage wait`."""

from moorage.cli.wait_progress import Progress
from moorage.core.conditions import false
from moorage.core.pending_edits import with_pending_notice


def test_pending_edit_is_mentioned_once_and_kept_for_the_timeout(capsys):
    progress = Progress("")
    for step in ("testing", "migrating"):
        [ready] = with_pending_notice([false("Ready", "NotAllReady", step)], (), edited=True)
        progress.report(ready.message)

    first, second = capsys.readouterr().out.splitlines()
    assert "removal of access" in first
    assert second == "migrating"
    assert "removal of access" in progress.message
