"""Check that a service's API responds."""

from collections.abc import Awaitable, Callable
from typing import Final

from prometheus_client import Histogram

from moorage.core.health import Check, Result
from moorage.http.errors import ConnectError, HttpError, UnknownHost
from moorage.runtime.context import ReconcileContext
from moorage.runtime.probes import Probe

from .manifests import HEALTHY_FOR

HEALTH_CHECK: Final = "HealthCheck"
TIMEOUT: Final = 10.0
"""Timeout of each health check request, in seconds."""


def health_probe(run: Callable[[], Awaitable[Check]], inputs: object, duration: Histogram) -> Probe:
    """Wrap a health check in a probe that records its duration.

    A failure is not reused, so that the next reconcile sees an API that has started.
    """

    async def timed() -> Check:
        with duration.labels(HEALTH_CHECK).time():
            return await run()

    return Probe(HEALTH_CHECK, timed, inputs, lifetime=lambda check, _failures: HEALTHY_FOR if check.passed else 0)


async def check_api(ctx: ReconcileContext, url: str) -> Check:
    """Check that a GET of `url` returns 200 or 300.

    The check's message stays the same for as long as the API's state does.
    """
    try:
        status = (await ctx.workloads.get(url, TIMEOUT)).status
    except TimeoutError:
        return unhealthy("HealthCheckTimeout", f"GET {url} was not answered within {TIMEOUT:.0f} s")
    except UnknownHost:
        return unhealthy("EndpointNotReady", f"GET {url}: the name does not resolve yet")
    except ConnectError as error:
        return unhealthy("ConnectionFailed", f"GET {url}: {error.reason if ctx.cluster else 'no connection'}")
    except (HttpError, OSError) as error:
        return unhealthy("HealthCheckFailed", f"GET {url}: {error}")
    if status in (200, 300):
        return Check(HEALTH_CHECK, Result.PASSED, "APIHealthy")
    return unhealthy("APIUnhealthy", f"GET {url} answered {status}")


def unhealthy(reason: str, message: str) -> Check:
    return Check(HEALTH_CHECK, Result.FAILED, reason, message)
