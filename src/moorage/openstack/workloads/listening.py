"""Start a server on the right address, which is known only once its pod has one."""

from collections.abc import Sequence
from typing import Final

_CHOOSE_ADDRESS: Final = 'case "${POD_IP:?}" in 127.*) ;; *:*) POD_IP="[::]" ;; *) POD_IP=0.0.0.0 ;; esac'


def listening(argv: Sequence[str], more_arguments: str = "") -> list[str]:
    """Wrap a command, so that its POD_IP is the host to listen on. The shell does not interpret `argv`.

    On Kubernetes that is every address of the pod's family, because `kubectl port-forward` connects to localhost. In
    one-machine mode, pods share the host's network, and each keeps to its own loopback address.

    Args:
        more_arguments: shell words to append, which may refer to `$POD_IP`.
    """
    return ["sh", "-c", f'{_CHOOSE_ADDRESS}; exec "$@" {more_arguments}'.rstrip(), "listen", *argv]
