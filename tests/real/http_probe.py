"""Ask a server that may be starting, or failing, for one page."""

import ssl
import urllib.request
from urllib.error import HTTPError

NO_ANSWER = 0


def probe(url: str, *, timeout: float = 5, context: ssl.SSLContext | None = None) -> tuple[int, str]:
    """The status and the body of a GET. The status is NO_ANSWER if the server cannot be reached."""
    try:
        with urllib.request.urlopen(url, timeout=timeout, context=context) as response:
            return response.status, response.read().decode()
    except HTTPError as error:
        with error:
            return error.code, ""
    except OSError:
        return NO_ANSWER, ""
