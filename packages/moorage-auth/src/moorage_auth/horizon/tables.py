"""The table of grants and its actions."""

from __future__ import annotations

import re
import uuid
from datetime import datetime
from typing import Any
from urllib.parse import quote_plus

from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.utils import timezone
from django.utils.html import format_html, format_html_join
from django.utils.translation import gettext_lazy as _
from django.utils.translation import ngettext_lazy
from horizon import tables

from . import api
from .filters import FilterGrants
from .revocation import Revocation
from .rows import GrantRow

URLS = "horizon:identity:service_grants"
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
        revocation = Revocation(request, for_domain=table.for_domain)
        for grant_id in obj_ids:
            revocation.revoke(grant_id)
        revocation.report()

        return redirect(request.path)  # the first page, because the current one may now be empty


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


class LabeledColumn(tables.Column):
    """Repeats its title in each cell, for a narrow screen, which shows a grant as a card."""

    def __init__(self, transform: object, *, verbose_name: str, **options: Any) -> None:
        label = {"data-label": verbose_name}
        super().__init__(transform, verbose_name, cell_attributes_getter=lambda _data: label, **options)


class SelectableRow(tables.Row):
    def can_be_selected(self, row: GrantRow) -> bool:
        return row.revocable


class GrantsTable(tables.DataTable):
    """The view sets `previous` and `following`, the markers of the adjacent pages, and `empty_message`."""

    for_domain = False
    previous = following = empty_message = ""

    description = LabeledColumn(
        _description_and_id, verbose_name=_("Description and ID"), classes=("grant-description",)
    )
    service = LabeledColumn(lambda row: _wrappable(row.service), verbose_name=_("Service"))
    project = LabeledColumn(lambda row: _wrappable(row.project), verbose_name=_("Project"))
    user = LabeledColumn(lambda row: _wrappable(row.user), verbose_name=_("Acts For"))
    roles = LabeledColumn(lambda row: _wrappable(row.roles), verbose_name=_("Roles"))
    created = LabeledColumn(lambda row: _time(row.created_at), verbose_name=_("Created"), classes=("grant-time",))
    expires = LabeledColumn(lambda row: _time(row.expires_at), verbose_name=_("Expires"), classes=("grant-time",))
    last_used = LabeledColumn(lambda row: _time(row.last_used_at), verbose_name=_("Last Used"), classes=("grant-time",))
    state = LabeledColumn("status", verbose_name=_("Status"), classes=("grant-status",))

    def get_prev_marker(self) -> str:
        return quote_plus(self.previous)

    def get_marker(self) -> str:
        return quote_plus(self.following)

    def get_empty_message(self) -> object:
        return self.empty_message or super().get_empty_message()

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
