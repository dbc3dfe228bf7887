"""The table of grants and its actions."""

from __future__ import annotations

import re
import uuid
from collections import defaultdict
from datetime import datetime
from http import HTTPStatus
from time import monotonic
from urllib.parse import quote_plus

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.utils.html import format_html, format_html_join
from django.utils.translation import gettext_lazy as _
from django.utils.translation import ngettext_lazy
from horizon import messages, tables

from moorage_auth.osc.client import Workload

from . import api
from .filters import FilterGrants
from .rows import GrantRow

URLS = "horizon:identity:service_grants"
_PATIENCE_SECONDS = 20
"""How long a batch waits for rate limits. The page must respond before a proxy's timeout, which is often 30 seconds."""
_LONG_WORD = re.compile(r"([^\s-]{21,})")


class CreateGrant(tables.LinkAction):
    name = "create"
    verbose_name = _("Create Grant")
    url = f"{URLS}:create"
    classes = ("ajax-modal",)
    icon = "plus"

    def allowed(self, request: HttpRequest, _row: object) -> bool:
        return bool(request.user.project_id)

    def get_link_url(self, datum: object = None) -> str:
        """Give the page's dialogs one idempotency key, because Horizon closes a dialog whose response is lost."""
        return f"{super().get_link_url(datum)}?key={uuid.uuid4().hex}"


class EndOperations(tables.LinkAction):
    name = "end_operations"
    verbose_name = _("End Operations")
    url = f"{URLS}:end_operations"
    classes = ("ajax-modal",)
    icon = "stop"

    def allowed(self, request: HttpRequest, _row: object) -> bool:
        return not request.user.system_scoped


class ShowDomainGrants(tables.LinkAction):
    name = "domain"
    verbose_name = _("Domain's Grants")
    url = f"{URLS}:domain"
    icon = "users"

    def allowed(self, request: HttpRequest, _row: object) -> bool:
        return bool(api.domain_token(request))


class RevokeGrant(tables.DeleteAction):
    """Revokes the posted IDs. Horizon's own handler would skip those that the table no longer shows."""

    name = "revoke"
    preempt = True  # runs before the table is loaded
    help_text = _(
        "Whatever depends on a revoked grant stops: a stack no longer scales, and an alarm or scheduled workflow no"
        " longer acts. This cannot be undone."
    )

    @staticmethod
    def action_present(count: int) -> object:
        return ngettext_lazy("Revoke Grant", "Revoke Grants", count)

    @staticmethod
    def action_past(count: int) -> object:
        return ngettext_lazy("Revoked Grant", "Revoked Grants", count)

    def allowed(self, _request: HttpRequest, row: GrantRow | None) -> bool:
        return row is None or row.revocable

    def handle(self, table: GrantsTable, request: HttpRequest, obj_ids: list[str]) -> HttpResponse:
        names = api.session_names(request)
        revoked = []
        failed = defaultdict(list)
        deadline = monotonic() + _PATIENCE_SECONDS
        for grant_id in obj_ids:
            try:
                with api.client(request, for_domain=table.for_domain, patience=deadline - monotonic()) as delegation:
                    row = GrantRow.of(delegation.get_grant(grant_id), names)
                    delegation.delete_grant(grant_id)
                revoked.append(row)
            except api.RequestFailed as error:
                failed[error.status, str(error)].append(grant_id)

        if revoked:
            messages.success(request, f"{self.action_past(len(revoked))}: {', '.join(row.name for row in revoked)}")
        for (status, reason), grant_ids in failed.items():
            _report_failure(request, grant_ids, status, reason)
        for workload in sorted({row.workload for row in revoked if row.workload}):
            _report_remaining(request, workload, for_domain=table.for_domain)

        return redirect(request.path)  # the first page, because the current one may now be empty


def _report_failure(request: HttpRequest, grant_ids: list[str], status: int | None, reason: str) -> None:
    values = {"ids": ", ".join(grant_ids), "reason": reason}
    if status == HTTPStatus.NOT_FOUND:  # also the response for a grant that the user may not see
        text = _("Not found: %(ids)s. Such a grant is already revoked, or is not visible from your current project.")
        messages.warning(request, text % values)
    else:
        messages.error(request, _("These grants may still be active: %(ids)s. %(reason)s") % values)


def _report_remaining(request: HttpRequest, workload: Workload, *, for_domain: bool) -> None:
    """Show a message about the grants that the workload still has.

    A workload keeps its access until its last grant is revoked.
    """
    values = {"name": workload.name}
    try:
        with api.client(request, for_domain=for_domain) as delegation:
            rows = [GrantRow.of(grant, {}) for grant in delegation.enabled_grants(workload)]
    except api.RequestFailed as error:
        values["error"] = str(error)
        messages.warning(request, _("The workload %(name)s may have other grants. %(error)s") % values)
        return

    if rows:
        values["grants"] = ", ".join(_("%(id)s from %(user)s (%(status)s)") % vars(row) for row in rows)
        messages.warning(request, _("These grants of the workload %(name)s remain: %(grants)s") % values)
    elif not for_domain and api.sees_all_grants(request, workload):
        messages.info(request, _("No grant of the workload %(name)s remains, so it can no longer log in.") % values)
    else:
        text = _("The workload %(name)s may have grants from other users. Members of its project can see them.")
        messages.warning(request, text % values)


def _time(moment: datetime | None) -> str:
    if moment is None:
        return str(_("Never"))
    local = timezone.localtime(moment)
    return str(format_html('<span class="grant-date">{}</span> {}', f"{local:%Y-%m-%d}", f"{local:%H:%M %Z}"))


def _wrappable(text: str) -> str:
    """Render a name that wraps at spaces and hyphens, and also inside a word that is too long for any column."""
    parts = _LONG_WORD.split(text)
    pairs = zip(parts[::2], [*parts[1::2], ""])
    return str(format_html_join("", '{}<span class="grant-long-word">{}</span>', pairs))


def _description_and_id(row: GrantRow) -> str:
    """Render the cell with a grant's description and ID.

    A workload's issuer and subject follow the ID, because only this column is wide enough for them.
    """
    identity = [(_("Issuer"), row.issuer), (_("Subject"), row.subject)] if row.workload else []
    lines = format_html_join("", '<div class="grant-identity">{}: {}</div>', identity)
    return str(format_html('{}<div class="grant-id">{}</div>{}', row.description or "", row.id, lines))


class SelectableRow(tables.Row):
    def can_be_selected(self, row: GrantRow) -> bool:
        return row.revocable


class GrantsTable(tables.DataTable):
    """The view sets `previous` and `following`, the markers of the adjacent pages, and `failed`."""

    for_domain = False
    failed = False
    previous = following = ""

    description = tables.Column(
        _description_and_id, verbose_name=_("Description and ID"), classes=("grant-description",)
    )
    service = tables.Column(lambda row: _wrappable(row.service), verbose_name=_("Service"))
    project = tables.Column(lambda row: _wrappable(row.project), verbose_name=_("Project"))
    user = tables.Column(lambda row: _wrappable(row.user), verbose_name=_("Acts For"))
    roles = tables.Column(lambda row: _wrappable(row.roles), verbose_name=_("Roles"))
    created = tables.Column(lambda row: _time(row.created_at), verbose_name=_("Created"), classes=("grant-time",))
    expires = tables.Column(lambda row: _time(row.expires_at), verbose_name=_("Expires"), classes=("grant-time",))
    last_used = tables.Column(lambda row: _time(row.last_used_at), verbose_name=_("Last Used"), classes=("grant-time",))
    state = tables.Column("status", verbose_name=_("Status"))

    def get_prev_marker(self) -> str:
        return quote_plus(self.previous)

    def get_marker(self) -> str:
        return quote_plus(self.following)

    def get_empty_message(self) -> object:
        return _("The grants could not be loaded.") if self.failed else super().get_empty_message()

    class Meta:
        name = "grants"
        verbose_name = _("Service Grants")
        table_actions = (FilterGrants, CreateGrant, EndOperations, ShowDomainGrants, RevokeGrant)
        row_class = SelectableRow
        row_actions = (RevokeGrant,)


class DomainGrantsTable(GrantsTable):
    for_domain = True

    class Meta:
        name = "domain_grants"
        verbose_name = _("Domain's Grants")
        table_actions = (FilterGrants, RevokeGrant)
        row_actions = (RevokeGrant,)
