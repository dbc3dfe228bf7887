"""Load Cinder's API for uWSGI, so that services can be disabled and enabled, and a lost broker is replaced."""

from __future__ import annotations

from importlib import import_module

application = import_module("cinder.wsgi.api").application  # first, because it reads the options
import_module("service_guards").guard_service_api()
import_module("broker_guards").guard_broker()
