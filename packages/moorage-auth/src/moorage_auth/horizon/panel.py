"""The entry in Horizon's navigation."""

from __future__ import annotations

from typing import Any

import horizon
from django.utils.translation import gettext_lazy as _

from . import api


class ServiceGrants(horizon.Panel):
    name = _("Service Grants")
    slug = "service_grants"

    def allowed(self, context: dict[str, Any]) -> bool:
        return bool(api.endpoint(context["request"]))
