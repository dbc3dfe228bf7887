"""The table of grants and its actions."""

from __future__ import annotations

from datetime import datetime
from urllib.parse import quote_plus

from django.http import HttpRequest, HttpResponse
from django.utils import timezone
from django.utils.html import format_html, format_html_join
from django.utils.translation import gettext_lazy as _
from django.utils.translation import ngettext_lazy
from horizon import messages, tables

from moorage_auth.osc.client import Workload

from . import api
from .rows import GrantRow

URLS = "horizon:identity:service_grants"


class FilterGrants(tables.FilterAction):
    filter_type = "server"
    filter_choices = (
        ("project_name", _("Project ="), True),
        ("grantor_name", _("User ="), True),
        ("grantee_name", _("Service ="), True),
        ("status", _("Status ="), True, _("Active, Paused or Disabled")),
        ("project_id", _("Project ID ="), True),
        ("grantor_user_id", _("User ID ="), True),
    )


class CreateGrant(tables.LinkAction):
    name = "create"
    verbose_name = _("Create Grant")
    url = f"{URLS}:create"
    classes = ("ajax-modal",)
    icon = "plus"

    def allowed(self, request: HttpRequest, _row: object) -> bool:
        return bool(request.user.project_id)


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
    name = "revoke"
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
        response = super().handle(table, request, obj_ids)

        selected = [row for row in table.data if row.id in obj_ids]
        for workload in sorted({row.workload for row in selected if row.workload}):
            _report_remaining(request, workload, for_domain=table.for_domain)
        return response

    def delete(self, request: HttpRequest, grant_id: str) -> None:
        try:
            with api.client(request, for_domain=self.table.for_domain) as delegation:
                delegation.delete_grant(grant_id)
        except api.RequestFailed as error:
            messages.error(request, _("The grant may still be active. %s") % error)
            raise

    def get_success_url(self, request: HttpRequest) -> str:
        return str(request.path)  # the first page, because the current one may now be empty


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
    service = tables.Column("service", verbose_name=_("Service"))
    project = tables.Column("project", verbose_name=_("Project"))
    user = tables.Column("user", verbose_name=_("Acts For"))
    roles = tables.Column("roles", verbose_name=_("Roles"))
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
