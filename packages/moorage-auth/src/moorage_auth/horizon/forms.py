"""The forms that create a grant and end a service's operations."""

from __future__ import annotations

import re
import uuid
from datetime import date, datetime, time, timedelta
from typing import Any

from django.core import signing
from django.core.validators import MaxLengthValidator
from django.http import HttpRequest
from django.utils import timezone
from django.utils.translation import gettext_lazy as _
from horizon import forms, messages

from moorage_auth.osc.client import Client
from moorage_auth.transport import Json

from . import api

_PRIVILEGED_ROLES = ("admin", "service")
_LAST_YEAR = 9000
_KEY = re.compile(r"\A[0-9a-f]{32}\Z")


class ServiceForm(forms.SelfHandlingForm):
    """Offers the services that have `feature` turned on, and shows the API's refusal in the form."""

    feature = ""
    service = forms.ChoiceField(label=_("Service"))
    # The form carries the result of `load`, so that it can be shown again with its input while the service is down.
    offer = forms.CharField(widget=forms.HiddenInput, required=False)

    def __init__(self, request: HttpRequest, *args: Any, **kwargs: Any) -> None:
        super().__init__(request, *args, **kwargs)
        salt = f"{__name__}.{self.feature}"
        try:
            self.loaded = signing.loads(self.data.get("offer", ""), salt=salt)
        except signing.BadSignature:
            with api.client(request) as delegation:
                self.loaded = self.load(delegation)
            self.fields["offer"].initial = signing.dumps(self.loaded, salt=salt, compress=True)

        self.names = self.loaded["names"]
        prompt = _("Select a service") if self.names else _("No service is available")
        self.fields["service"].choices = [("", prompt), *self.names.items()]

    def load(self, delegation: Client) -> Json:
        """Read what the form needs from the service."""
        return {"names": api.service_names(delegation, self.feature)}

    def handle(self, request: HttpRequest, data: dict[str, Any]) -> bool:
        try:
            with api.client(request) as delegation:
                message = self.submit(delegation, data)
        except api.RequestFailed as error:
            self.api_error(str(error))
            return False
        messages.success(request, message % self.names[data["service"]])
        return True

    def submit(self, delegation: Client, data: dict[str, Any]) -> str:
        """Return the success message, with a placeholder for the service's name."""
        raise NotImplementedError


class CreateGrantForm(ServiceForm):
    feature = "service_grants"
    roles = forms.MultipleChoiceField(label=_("Roles"), widget=forms.CheckboxSelectMultiple)
    services = forms.MultipleChoiceField(
        label=_("Limit to APIs"),
        widget=forms.CheckboxSelectMultiple,
        required=False,
        help_text=_("Other APIs refuse the grant's tokens. Without a choice, the grant reaches all of them."),
    )
    expires_on = forms.DateField(
        label=_("Expiration Date"),
        widget=forms.DateInput(attrs={"type": "date"}, format="%Y-%m-%d"),
        required=False,
        help_text=_("The grant ends when this day begins. Without a date, it lasts as long as the service allows."),
    )
    # With `max_length`, the browser would silently cut pasted text.
    description = forms.CharField(label=_("Description"), validators=[MaxLengthValidator(255)], required=False)
    idempotency_key = forms.RegexField(_KEY, widget=forms.HiddenInput)
    project_id = forms.CharField(widget=forms.HiddenInput)

    def __init__(self, request: HttpRequest, *args: Any, **kwargs: Any) -> None:
        super().__init__(request, *args, **kwargs)
        self.roles_by_service = self.loaded["roles"]
        offered = {name for names in self.roles_by_service.values() for name in names}
        self.fields["roles"].choices = [(name, name) for name in sorted(offered)]
        self.fields["project_id"].initial = request.user.project_id

        key = request.GET.get("key", "")
        self.fields["idempotency_key"].initial = key if _KEY.match(key) else uuid.uuid4().hex

        service_types = {service["type"] for service in request.user.service_catalog}
        self.fields["services"].choices = [(name, name) for name in sorted(service_types)]

    def load(self, delegation: Client) -> Json:
        services = [service for service in delegation.services() if service[self.feature]]

        held = {role["name"]: role["name"] for role in self.request.user.roles}
        if any(service["max_role_ids"] for service in services):
            held = delegation.own_roles()  # a ceiling lists IDs, which Horizon's session lacks

        return {
            **super().load(delegation),
            "lifetimes": {service["client_id"]: service["max_grant_lifetime"] for service in services},
            "roles": {service["client_id"]: _within_ceiling(held, service) for service in services},
        }

    def clean(self) -> dict[str, Any]:
        data: dict[str, Any] = super().clean()
        if data.get("project_id") != self.request.user.project_id:
            message = _("Your project has changed to %s since you opened this form. Reload the page and start again.")
            raise forms.ValidationError(message % self.request.user.project_name)

        allowed = self.roles_by_service.get(data.get("service"))
        if allowed == []:
            self.add_error("service", _("This service may hold none of your roles on the project."))
        elif allowed and not set(data.get("roles", ())) <= set(allowed):
            self.add_error("roles", _("This service may hold only these of your roles: %s.") % ", ".join(allowed))
        return data

    def clean_expires_on(self) -> date | None:
        day: date | None = self.cleaned_data["expires_on"]
        if day and day <= timezone.localdate():
            raise forms.ValidationError(_("Choose tomorrow or a later day."))

        if day and (lifetime := self.loaded["lifetimes"].get(self.cleaned_data.get("service"))):
            latest = timezone.localdate(timezone.now() + timedelta(seconds=lifetime))
            if day > latest:
                message = _("A grant for this service must end by %s. Leave the date empty for the longest time.")
                raise forms.ValidationError(message % latest.isoformat())

        if day and day.year > _LAST_YEAR:
            raise forms.ValidationError(_("Choose an earlier day, or leave the date empty for the longest time."))
        return day

    def submit(self, delegation: Client, data: dict[str, Any]) -> str:
        day = data["expires_on"]
        grant = delegation.create_grant(
            idempotency_key=data["idempotency_key"],
            grantee_client_id=data["service"],
            project_id=data["project_id"],
            roles=[{"name": name} for name in data["roles"]],
            services=data.get("services") or None,
            expires_at=day and timezone.make_aware(datetime.combine(day, time())).isoformat(),
            description=data["description"] or None,
        )
        if notice := grant.get("notice"):
            messages.warning(self.request, notice)

        return str(_("Created the grant %(id)s for %%s.") % {"id": grant["id"]})


class EndOperationsForm(ServiceForm):
    feature = "on_behalf_of"

    def submit(self, delegation: Client, data: dict[str, Any]) -> str:
        delegation.revoke_operations(client_id=data["service"], user_id=self.request.user.id)
        return str(_("Ended the operations of %s. Log in again before you use it."))


def _within_ceiling(held: dict[str, str], service: Json) -> list[str]:
    """The names of the user's roles that a service may hold."""
    if service["max_role_ids"]:
        return [held[id] for id in service["max_role_ids"] if id in held]

    return [name for name in held.values() if service.get("unlimited_roles") or name.lower() not in _PRIVILEGED_ROLES]
