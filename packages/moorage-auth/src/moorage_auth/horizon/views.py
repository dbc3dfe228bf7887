"""The pages of the panel."""

from __future__ import annotations

from http import HTTPStatus
from typing import Any
from urllib.parse import parse_qs, urlsplit

from django.contrib.messages import get_messages
from django.http import HttpRequest, HttpResponse
from django.shortcuts import redirect
from django.urls import reverse_lazy
from django.utils import timezone
from django.utils.translation import gettext_lazy as _
from django.views import View
from horizon import forms, messages, tables
from horizon.utils.functions import get_page_size, get_timezone

from . import api
from .filters import Filter
from .forms import CreateGrantForm, EndOperationsForm
from .rows import GrantRow
from .tables import URLS, DomainGrantsTable, GrantsTable

_MAX_PAGE_SIZE = 1000
_TIMEOUT = 10
"""Seconds. The table also follows a revocation that has timed out."""


class InUserTimeZone(View):
    """Activates the user's time zone. For an AJAX request, Horizon leaves that of the thread's previous user."""

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        timezone.activate(get_timezone(request) or timezone.get_default_timezone())
        return super().dispatch(request, *args, **kwargs)


class GrantsView(InUserTimeZone, tables.DataTableView):
    """Reads one page of grants, so the number of requests does not depend on how many there are."""

    table_class = GrantsTable
    template_name = "identity/service_grants/index.html"
    page_title = _("Service Grants")

    def post(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        """Run an action or apply the filter. Horizon would drop an action if the filter's text had changed too."""
        if "action" in request.POST:
            return self.get(request, *args, **kwargs)

        self.handle_server_filter(request)
        return redirect(request.path)

    def get_data(self) -> list[GrantRow]:
        table = self.get_table()
        applied = Filter(table)
        table.empty_message = applied.hint
        names = api.session_names(self.request)
        try:
            with api.client(self.request, for_domain=table.for_domain, timeout=_TIMEOUT) as delegation:
                names |= api.service_names(delegation)
                page = delegation.grant_page(**applied.query(names), **self._paging())
                table.previous, table.following = (_marker(page["links"][name]) for name in ("previous", "next"))
                rows = [
                    GrantRow.of(grant, names, revocable=table.for_domain or api.may_revoke(self.request, grant))
                    for grant in page["service_grants"]
                ]
        except api.RequestFailed as error:
            if applied.hint and error.status == HTTPStatus.BAD_REQUEST:  # the text cannot be a name or an ID
                return []

            # A revocation that failed for the same reason has already reported it.
            if not any(str(error) in str(message) for message in get_messages(self.request)):
                messages.error(self.request, str(error))
            table.empty_message = _("The grants could not be loaded.")
            return []

        return [row for row in rows if applied.accepts(row)]

    def _paging(self) -> dict[str, str | None]:
        before = self.request.GET.get(self.table_class._meta.prev_pagination_param)
        after = self.request.GET.get(self.table_class._meta.pagination_param)
        limit = max(1, min(get_page_size(self.request), _MAX_PAGE_SIZE))
        return {
            "sort": "newest",
            "limit": str(limit),
            "marker": before or after or None,
            "page_reverse": "true" if before else None,
        }

    def has_prev_data(self, table: GrantsTable) -> bool:
        return bool(table.previous)

    def has_more_data(self, table: GrantsTable) -> bool:
        return bool(table.following)


def _marker(link: str | None) -> str:
    return parse_qs(urlsplit(link or "").query).get("marker", [""])[0]


class DomainGrantsView(GrantsView):
    table_class = DomainGrantsTable
    page_title = _("Domain's Grants")


class ServiceFormView(InUserTimeZone, forms.ModalFormView):
    template_name = "identity/service_grants/form.html"
    success_url = reverse_lazy(f"{URLS}:index")
    explanation = ""

    def dispatch(self, request: HttpRequest, *args: Any, **kwargs: Any) -> HttpResponse:
        try:
            return super().dispatch(request, *args, **kwargs)
        except api.RequestFailed as error:  # the form could not list the services
            return self.render_to_response(self.get_context_data(form=None, failure=str(error)))

    def get_context_data(self, **kwargs: Any) -> dict[str, Any]:
        explanation = self.explanation % {"project": self.request.user.project_name}
        return {**super().get_context_data(**kwargs), "explanation": explanation, "submit_url": self.request.path}


class CreateGrantView(ServiceFormView):
    form_class = CreateGrantForm
    page_title = modal_header = submit_label = _("Create Grant")
    explanation = _(
        "The service can act for you on the project %(project)s with these roles and those that they imply, even while"
        " you are logged out. It never gets a role that you have lost, and you can revoke the grant at any time."
    )


class EndOperationsView(ServiceFormView):
    form_class = EndOperationsForm
    page_title = modal_header = submit_label = _("End Operations")
    explanation = _(
        "A service can continue an operation that you started, such as an upload, after your session has expired. This"
        " ends all of your operations with one service, in every project. Its grants remain."
    )
