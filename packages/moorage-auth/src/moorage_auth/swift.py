"""The glance_store driver `swift-delegated`: a multi-tenant Swift store that uploads on behalf of the user.

Glance imports every installed driver, so this module must load where python-swiftclient is missing.
"""

from __future__ import annotations

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from typing import Any

import webob.exc
from glance_store import exceptions, location  # type: ignore[import-not-found]
from glance_store._drivers.swift import store as swift  # type: ignore[import-not-found]
from keystoneauth1.exceptions import HttpError, OptionError
from keystoneauth1.session import Session
from oslo_config import cfg

from .exceptions import Unavailable
from .plugins import OnBehalfOf
from .plugins.credentials import Credentials
from .unverified import peek

LOG = logging.getLogger(__name__)
DRIVER = "swift-delegated"
RETRY_AFTER = 10
SVID_OPTIONS = [
    cfg.StrOpt("svid_cert", help="File with Glance's X.509-SVID."),
    cfg.StrOpt("svid_key", help="File with the private key of the X.509-SVID."),
    cfg.StrOpt("workload_api_socket", help="SPIFFE Workload API address to get the X.509-SVID from."),
    cfg.StrOpt("bundle", help="File with the CA certificates of the delegation service."),
]
OPTIONS = [cfg.StrOpt("delegation_url", help="URL of the delegation service's internal listener."), *SVID_OPTIONS]
# glance_store looks for this name in the driver's module.
StoreLocation = swift.StoreLocation


class Store(swift.MultiTenantStore):  # type: ignore[misc]
    OPTIONS = (*swift.MultiTenantStore.OPTIONS, *OPTIONS)

    def get_schemes(self) -> tuple[str, ...]:
        # glance_store finds a backend by looking up its driver's name as a scheme.
        return (*super().get_schemes(), DRIVER)

    def configure(self, re_raise_bsc: bool = False) -> None:
        """Stop Glance from starting on a bad option. An error in the constructor would only drop the backend."""
        if not self.backend_group:
            raise _misconfigured(f"enabled_backends: must list this store, as in objects:{DRIVER}")
        super().configure(re_raise_bsc)
        try:
            self._check_options()
        except OptionError as error:
            raise _misconfigured(f"[{self.backend_group}] {error}") from None

    def _check_options(self) -> None:
        # Recent glance_store reads the last two from the backend's own section only, without their defaults.
        for name, fix in (
            ("swift_store_multi_tenant", "set it to true; this driver cannot read a single-tenant store"),
            ("swift_store_create_container_on_put", "set it to true, since each image has its own container"),
            ("swift_store_container", "set the prefix of container names, such as glance"),
        ):
            if not self._options[name]:
                raise OptionError(f"{name}: required in this section; {fix}")
        if self._options.swift_store_config_file:
            raise OptionError("swift_store_config_file: not allowed in a multi-tenant store; remove it")
        Credentials(**self._svid).endpoint(self._options.delegation_url or "", "delegation_url")

    @property
    def _options(self) -> Any:
        return self.conf[self.backend_group]

    @property
    def _svid(self) -> dict[str, Any]:
        return {option.dest: self._options[option.dest] for option in SVID_OPTIONS}

    def add(
        self, image_id: str, image_file: Any, image_size: int, hashing_algo: str, context: Any, verifier: Any = None
    ) -> tuple[Any, ...]:
        # Given a size, recent glance_store announces a full last segment, and Swift waits for the bytes that never
        # come.
        announced = image_size if image_size < self.large_object_size else 0
        with self._on_behalf_of(context):
            result = super().add(image_id, image_file, announced, hashing_algo, context=context, verifier=verifier)
            uri, written, *_ = result
            if image_size and written != image_size:
                stored = location.Location(DRIVER, StoreLocation, self.conf, uri=uri, backend=self.backend_group)
                self.delete(stored, context=context)
                raise exceptions.Invalid(f"The image has {written} bytes, but its declared size is {image_size}")
        return tuple(result)

    def exchange(self, context: Any) -> Session | None:
        """Return the request's session, with an exchanged token. Return None if its token is delegated."""
        _, claims = peek(context.auth_token or "") or ({}, {})
        if "delegation_context" in claims:
            return None

        auth = OnBehalfOf(
            self._options.delegation_url,
            token=context.auth_token,
            domain_id=context.user_domain_id,
            audience=self.service_type,
            **self._svid,
        )
        session = _sessions(context).setdefault(self.backend_group, Session(auth))
        with _http_errors():
            session.get_token()
        return session

    @contextmanager
    def _on_behalf_of(self, context: Any) -> Iterator[None]:
        """Exchange the caller's token, and renew it even while one slow segment is being written."""
        session = self.exchange(context)
        if session is None:
            LOG.warning(
                "The caller's token is delegated and cannot be exchanged; the upload must end before it expires"
            )
            yield
            return

        assert isinstance(session.auth, OnBehalfOf)
        with _http_errors(), session.auth.keep_alive(session):
            yield

    def get_connection(self, location: Any, context: Any = None) -> Any:
        """Connect with the upload's current token. A request that uploads nothing carries the caller's own."""
        session = _sessions(context).get(self.backend_group)
        with _http_errors():
            token = session.get_token() if session else context.auth_token
        return self.get_store_connection(token, location.swift_url)

    def get_manager(self, store_location: Any, context: Any = None, allow_reauth: bool = False) -> _Connections:  # noqa: ARG002
        if context is None:
            raise _misconfigured("a multi-tenant store needs a user's request")
        return _Connections(self, store_location, context)


def _sessions(context: Any) -> dict[str, Session]:
    """Return the sessions of a request by backend.

    They belong to its context, because Glance sets the container's ACL through a new Store, when the user's token may
    have expired. They are an attribute, because `copy-image` runs with a shallow copy of the context.
    """
    sessions: dict[str, Session] = vars(context).setdefault("_moorage_sessions", {})
    return sessions


@dataclass
class _Connections:
    """Replaces the stock connection manager, which falls back to the user's token after any error."""

    store: Store
    location: Any
    context: Any

    def get_connection(self) -> Any:
        return self.store.get_connection(self.location, self.context)

    def __enter__(self) -> _Connections:
        return self

    def __exit__(self, *_: object) -> None:
        pass


@contextmanager
def _http_errors() -> Iterator[None]:
    """Raise the errors that Glance passes on to its client. It turns most others into 500."""
    try:
        yield
    except Unavailable as error:
        raise _try_again(error) from None
    except HttpError as error:
        LOG.warning("The delegation service refused the upload: %s", error)
        raise webob.exc.HTTPForbidden(explanation=f"Glance cannot upload on your behalf: {error.message}") from None
    except (exceptions.BackendException, swift.swiftclient.ClientException) as error:
        # Swift answers 401 when it cannot reach the service that validates its tokens.
        if {getattr(cause, "http_status", None) for cause in (error, error.__context__)} & {401, 503}:
            raise _try_again(error) from None
        raise


def _try_again(cause: Exception) -> Exception:
    LOG.error("Cannot upload on behalf of the user: %s", cause)
    explanation = "Swift or the delegation service is temporarily unavailable. Upload the image again."
    error: Exception = webob.exc.HTTPServiceUnavailable(
        explanation=explanation, headers={"Retry-After": str(RETRY_AFTER)}
    )
    return error


def _misconfigured(reason: str) -> Exception:
    error: Exception = exceptions.BadStoreConfiguration(store_name=DRIVER, reason=reason)
    return error
