"""The table's filter, which finds grants by what their rows show."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from django.utils.translation import gettext_lazy as _
from horizon import tables

from .rows import GrantRow

_STATUS: Final = "status:"
_NAME_COLUMNS: Final = {
    "project_name": ("project",),
    "grantor_name": ("user",),
    "grantee_name": ("service", "grantee_name"),
}


class FilterGrants(tables.FilterAction):
    filter_type = "server"
    filter_choices = (
        ("project_name", _("Project ="), True),
        ("grantor_name", _("User ="), True),
        ("grantee_name", _("Service ="), True),
        (f"{_STATUS}active", _("Status = Active"), True),
        (f"{_STATUS}paused", _("Status = Paused"), True),
        (f"{_STATUS}disabled", _("Status = Disabled or Expired"), True),
        ("project_id", _("Project ID ="), True),
        ("grantor_user_id", _("User ID ="), True),
    )


class Filter:
    """The filter that the user applied.

    The table can show another name than the service has stored. The query therefore asks for every grant that may show
    the text, and `accepts` selects the rows that do.
    """

    def __init__(self, table: tables.DataTable) -> None:
        field = table.get_filter_field()
        self._field = field if any(field == choice[0] for choice in FilterGrants.filter_choices) else ""
        self._text = table.get_filter_string().strip()

    def query(self, names: Mapping[str, str]) -> dict[str, str]:
        """Return the API's parameters. `names` has the names that the rows show, by ID."""
        if self._field.startswith(_STATUS):
            return {"status": self._field.removeprefix(_STATUS)}
        if not (self._field and self._text):
            return {}
        if self._field not in _NAME_COLUMNS:
            return {self._field: self._text}

        ids = [id for id, name in names.items() if _words(name) == _words(self._text)]
        ids.append(self._text.split()[-1])  # a row can also show a bare ID, "User ID" or "Workload NAME"
        return {self._field: self._text, "named_ids": ",".join(ids)}

    @property
    def hint(self) -> str:
        """The table's text if no row matches, or "" if the user typed no filter."""
        if not self._text or not self._field or self._field.startswith(_STATUS):
            return ""
        if self._field in _NAME_COLUMNS:
            return str(_("No grant matches. Enter the whole name, as the table shows it."))
        return str(_("No grant matches this ID. To search by name, choose the filter Project or User."))

    def accepts(self, row: GrantRow) -> bool:
        if not self._text or self._field not in _NAME_COLUMNS:
            return True
        return any(_words(getattr(row, column)) == _words(self._text) for column in _NAME_COLUMNS[self._field])


def _words(name: str) -> list[str]:
    """Split a name as the page shows it. Horizon replaces the delimiters of AngularJS expressions."""
    return name.replace("{$", "{%").replace("$}", "%}").casefold().split()
