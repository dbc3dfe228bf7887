"""Log who acted in each delegated request. The API's own log names only the user."""

from __future__ import annotations

import logging
import re
from collections.abc import Callable
from typing import Any
from urllib.parse import quote

from moorage_auth.transport import Json

# oslo.log sets keystonemiddleware's loggers to WARN.
LOG = logging.getLogger("moorage_auth.actor")
# Swift gives a handler only to its own loggers. The proxy's has this name, whatever its `log_name`.
SWIFT_LOG = logging.getLogger("proxy-server")
VALID_TOKEN = "moorage_auth.delegated_token"  # noqa: S105  a key of the WSGI environment, which no client can set

_LINE = "actor=%s grant=%s user=%s token_id=%s request=%s method=%s path=%s status=%s"
_NEEDS_QUOTING = re.compile(r"[^A-Za-z0-9_.~/:-]")


class ActorLog:
    """Wraps the application behind the filter."""

    def __init__(self, app: Any) -> None:
        self._app = app

    def __call__(self, environ: dict[str, Any], start_response: Callable[..., Any]) -> Any:
        token: Json | None = environ.pop(VALID_TOKEN, None)
        transaction_id = environ.get("swift.trans_id")
        logger = SWIFT_LOG if transaction_id else LOG
        if token is None or not logger.isEnabledFor(logging.INFO):
            return self._app(environ, start_response)

        # Read these now, because routers rewrite the path. The query is left out, since it can hold secrets.
        who = environ.get("HTTP_X_ACTOR_ID"), environ.get("HTTP_X_GRANT_ID"), token["user"]["id"], token["audit_ids"][0]
        method = environ["REQUEST_METHOD"]
        path = environ.get("SCRIPT_NAME", "") + environ.get("PATH_INFO", "")
        is_logged = False

        def log(status: str, request_id: str | None = None) -> None:
            nonlocal is_logged
            if not is_logged:
                values = (*who, request_id or environ.get("openstack.request_id") or transaction_id, method)
                logger.info(_LINE, *map(_quoted, values), _quoted(path, "latin-1"), _quoted(status))
            is_logged = True

        def log_and_start(status: str, headers: list[tuple[str, str]], *error: Any, **options: Any) -> Any:
            """Log the request, and then start the response.

            The request ID is read from the response, because some APIs assign it only behind the filter.
            """
            request_ids = (value for name, value in headers if name.lower() == "x-openstack-request-id")
            log(status[:3], next(request_ids, None))
            return start_response(status, headers, *error, **options)

        try:
            return self._app(environ, log_and_start)
        except Exception:
            log("error")
            raise


def _quoted(text: str | None, encoding: str = "utf-8") -> str:
    if not text:
        return "-"
    return quote(text, "/:", encoding, "replace") if _NEEDS_QUOTING.search(text) else text
