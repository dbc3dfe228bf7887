"""Load Cinder's API for uWSGI, with Moorage's patches."""

from __future__ import annotations

from importlib import import_module

import_module("cinder.wsgi.wsgi")  # first, because it registers the options
import_module("moorage.cinder.scripts.patches.catalog").prepare("api")
application = import_module("cinder.wsgi.api").application
