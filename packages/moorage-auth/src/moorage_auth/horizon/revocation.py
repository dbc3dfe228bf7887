"""Revoke the selected grants, and report the outcome with the most urgent message first."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from contextlib import AbstractContextManager
from time import monotonic
from typing import NamedTuple

from django.http import HttpRequest
from django.utils.translation import gettext as _
from django.utils.translation import ngettext
from horizon import messages

from moorage_auth.osc.client import Client, Workload

from . import api
from .rows import GrantRow

_TIME_LIMIT = 15
"""Seconds for all requests. With the table's own, the page then responds before a proxy's usual timeout of 30."""
_MAX_NAMED = 3


class _Remaining(NamedTuple):
    """What is known about a workload's other grants."""

    may_have_access: bool
    text: str


class Revocation:
    def __init__(self, request: HttpRequest, *, for_domain: bool) -> None:
        self._request = request
        self._for_domain = for_domain
        self._names = api.session_names(request)
        self._deadline = monotonic() + _TIME_LIMIT

        self._revoked: list[GrantRow] = []
        self._not_found: list[str] = []
        self._failed: dict[str, list[str]] = defaultdict(list)
        """Grant IDs by the reason."""

    def revoke(self, grant_id: str) -> None:
        try:
            with self._client() as delegation:
                row = GrantRow.of(delegation.get_grant(grant_id), self._names)
            with self._client() as delegation:
                delegation.delete_grant(grant_id)
        except api.NotFound:
            self._not_found.append(grant_id)
        except api.RequestFailed as error:
            self._failed[str(error)].append(grant_id)
        else:
            self._revoked.append(row)

    def report(self) -> None:
        for reason, grant_ids in self._failed.items():
            text = ngettext(
                "%(count)d grant may still be active: %(ids)s. %(reason)s",
                "%(count)d grants may still be active: %(ids)s. %(reason)s",
                len(grant_ids),
            )
            messages.error(self._request, text % {"count": len(grant_ids), "ids": _few(grant_ids), "reason": reason})

        if self._not_found:
            text = _("Not found: %s. Such a grant is already revoked, or is not visible from your current project.")
            messages.warning(self._request, text % _few(self._not_found))

        self._report_workloads()

        if len(self._revoked) == 1:
            messages.success(self._request, _("Revoked Grant: %s") % self._revoked[0].name)
        elif self._revoked:
            messages.success(self._request, _("Revoked %d grants.") % len(self._revoked))

    def _report_workloads(self) -> None:
        """A workload keeps its access until its last grant is revoked."""
        workloads = sorted({row.workload for row in self._revoked if row.workload})
        remaining = {workload: self._remaining(workload) for workload in workloads}

        if len(remaining) == 1:
            [(may_have_access, text)] = remaining.values()
            show = messages.warning if may_have_access else messages.info
            show(self._request, text)
        elif names := [workload.name for workload in workloads if remaining[workload].may_have_access]:
            messages.warning(self._request, _("These workloads may have other grants: %s.") % _few(names))

    def _remaining(self, workload: Workload) -> _Remaining:
        values = {"name": workload.name}
        try:
            with self._client() as delegation:
                rows = [GrantRow.of(grant, {}) for grant in delegation.enabled_grants(workload)]
        except api.RequestFailed as error:
            values["error"] = str(error)
            return _Remaining(True, _("The workload %(name)s may have other grants. %(error)s") % values)

        if rows:
            values["grants"] = ", ".join(_("%(id)s from %(user)s (%(status)s)") % vars(row) for row in rows)
            return _Remaining(True, _("These grants of the workload %(name)s remain: %(grants)s") % values)
        if not self._for_domain and api.sees_all_grants(self._request, workload):
            return _Remaining(
                False, _("No grant of the workload %(name)s remains, so it can no longer log in.") % values
            )

        text = _("The workload %(name)s may have grants from other users. Members of its project can see them.")
        return _Remaining(True, text % values)

    def _client(self) -> AbstractContextManager[Client]:
        seconds = self._deadline - monotonic()
        if seconds <= 0:
            raise api.RequestFailed(_("The time for this request ran out. Try again."))

        return api.client(self._request, for_domain=self._for_domain, timeout=seconds, patience=seconds)


def _few(names: Sequence[str]) -> str:
    named = ", ".join(names[:_MAX_NAMED])
    if len(names) <= _MAX_NAMED:
        return named
    return str(_("%(named)s and %(count)d more") % {"named": named, "count": len(names) - _MAX_NAMED})
