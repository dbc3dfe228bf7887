"""Create, redeem and delete grants and trusts for the user of a request."""

from __future__ import annotations

import logging
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from typing import Any

from heat.common import exception
from heat.common.context import RequestContext
from keystoneauth1.exceptions import BadRequest, ClientException, Forbidden, NotFound, Unauthorized
from oslo_utils.timeutils import parse_isotime

from moorage_auth.exceptions import Unavailable
from moorage_auth.reference import GrantReference
from moorage_auth.transport import Json

from .authority import Problem, application_credential_of, redeem_grant, without_labels
from .choice import Credential, Lifetime, Refused, Request
from .errors import is_proxys_404, reason
from .options import CONF, grant_client, trustee

LOG = logging.getLogger(__name__)
_DELEGATED = {"OS-DELEGATION", "OS-TRUST:trust", "OS-OAUTH1", "application_credential"}


class HeatIssuer:
    def __init__(self, context: Any, description: str = "Heat stack") -> None:
        self._context = context
        self._description = description
        self._session = context.keystone_session
        self._user_id = self._session.get_user_id()
        self._project_id = self._session.get_project_id()

    def request(self, obstacles: Sequence[str] = (), busy: bool = False) -> Request:
        options = CONF.service_grants
        is_chosen = not options.project_ids or self._project_id in options.project_ids
        token = (self._context.auth_token_info or {}).get("token", {})
        if not (CONF.stack_user_domain_id or CONF.stack_user_domain_name):
            obstacles = [*obstacles, "Heat has no stack user domain"]

        return Request(
            user_id=self._user_id,
            project_id=self._project_id,
            roles=without_labels(CONF.trusts_delegated_roles or self._context.roles),
            use_grants=is_chosen and not options.return_to_trusts,
            drop_roles=options.drop_roles,
            obstacles=tuple(obstacles),
            personal=bool(token) and _DELEGATED.isdisjoint(token),
            busy=busy,
            application_credential_id=token.get("application_credential", {}).get("id"),
        )

    def create_grant(self) -> Credential:
        with _attempt("create a grant"):
            reference, grant = grant_client(self._context).create_and_show(
                self._session.get_token(),
                self._project_id,
                roles=CONF.trusts_delegated_roles,
                description=self._description,
            )
        return Credential(str(reference), self._user_id, self._project_id, grant.get("notice") or "", _lifetime(grant))

    def create_trust(self) -> Credential:
        if not trustee().password:
            raise Refused("Heat has no trustee password")

        with _attempt("create a trust"):
            trust_id = self._context.clients.client("keystone").create_keystone_trust(self._user_id, self._project_id)
        return Credential(trust_id, self._user_id, self._project_id)

    def redeem(self, credential: Credential) -> frozenset[str] | None:
        if not credential.is_grant:
            return self._redeem_trust(credential)

        with _attempt("redeem a grant"):
            result = redeem_grant(credential.trust_id)
        if isinstance(result, Problem):
            LOG.warning("Cannot redeem grant %s: %s", credential.trust_id, result.cause)
            return None if result.dead else frozenset()
        return result

    def _redeem_trust(self, credential: Credential) -> frozenset[str] | None:
        if not trustee().password:
            return None

        try:
            with _attempt("redeem a trust"):
                return without_labels(self.context_of(credential).auth_plugin.get_access(self._session).role_names)
        except Refused:
            # A wrong trustee password says nothing about the trust.
            return None if self._can_trustee_log_in() else frozenset()

    def _can_trustee_log_in(self) -> bool:
        try:
            with _attempt("log in as the trustee"):
                self._context.trusts_auth_plugin.get_access(self._session)
        except Refused:
            return False
        return True

    def lifetime(self, grant: Credential) -> Lifetime:
        reference = GrantReference.parse(grant.trust_id)
        assert reference

        with _attempt("read a grant"):
            return _lifetime(grant_client(self._context).show(reference.grant_id) or {})

    def discard(self, credential: Credential) -> None:
        # Only its trustor may delete a trust, and the trust's own token impersonates them.
        is_foreign_trust = not credential.is_grant and credential.user_id != self._user_id
        context = self.context_of(credential) if is_foreign_trust else self._context
        try:
            context.clients.client("keystone").delete_trust(credential.trust_id)
        except (ClientException, exception.HeatException) as error:
            LOG.warning("%s: cannot delete the unused credential %s: %s", self._description, credential.trust_id, error)

    def context_of(self, credential: Credential) -> Any:
        """The context that Heat stores for a credential."""
        values = self._context.to_dict() | {"trust_id": credential.trust_id, "trustor_user_id": credential.user_id}
        context = RequestContext.from_dict(values)

        # A new context becomes the thread's current one, and Heat 25 has no argument to prevent that.
        self._context.update_store()
        return context


def _lifetime(grant: Json) -> Lifetime:
    expiry = grant.get("expires_at")
    return Lifetime(application_credential_of(grant), parse_isotime(expiry) if expiry else None)


@contextmanager
def _attempt(action: str) -> Iterator[None]:
    """Raise Refused for a definite refusal, and Unavailable for any other failure of a remote call."""
    try:
        yield
    except (ClientException, exception.AuthorizationFailure, exception.MissingCredentialError) as error:
        # Heat reports any 404 for a new trust as missing roles.
        is_unrouted = is_proxys_404(error) or is_proxys_404(error.__context__)

        if isinstance(error, (BadRequest, Unauthorized, Forbidden, NotFound)) and not is_unrouted:
            raise Refused(f"Heat cannot {action}: {reason(error)}") from None
        if isinstance(error, exception.HeatException) and not is_unrouted:
            raise Refused(f"Heat cannot {action}: {error}") from None

        LOG.warning("Cannot %s: %s", action, error)
        raise Unavailable(f"cannot {action}") from None
