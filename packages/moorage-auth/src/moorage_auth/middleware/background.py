"""Find out whether the API's server lets the filter work in the background."""

from __future__ import annotations

import sys


def threads_run_while_idle() -> bool:
    """Whether a thread continues after the current request.

    One that stops between requests later finds that its timeout has passed, which looks like an outage.
    """
    patcher = sys.modules.get("eventlet.patcher")
    if patcher and patcher.is_monkey_patched("thread"):
        # Only eventlet's own server returns to the event loop, which is the parent of each request's green thread.
        # uWSGI and mod_wsgi call the application directly.
        return sys.modules["greenlet"].getcurrent().parent is not None

    return bool(getattr(sys.modules.get("uwsgi"), "has_threads", True))  # uWSGI needs `enable-threads`
