"""Runs in the Cinder image: call the API's handlers, and print whether the service's mocked row is then disabled."""

import contextlib
from unittest import mock

from in_image import report

from cinder import context, exception, objects


def outcomes():
    from cinder.api.openstack import api_version_request, wsgi
    from cinder.api.v3.services import ServiceController

    def call(action, role):
        saved = [action == "enable"]
        row = mock.Mock(disabled=saved[0], save=lambda: saved.append(row.disabled))
        request = wsgi.Request.blank("/")
        request.api_version_request = api_version_request.APIVersionRequest("3.0")
        request.environ["cinder.context"] = context.RequestContext("user", "project", roles=[role])

        with (
            mock.patch.object(objects.Service, "get_by_args", return_value=row),
            contextlib.suppress(exception.PolicyNotAuthorized),
        ):
            handler = getattr(object.__new__(ServiceController), action)
            handler(req=request, body={"host": "cinder@backend", "binary": "cinder-volume"})
        return saved[-1]

    yield "disable", call("disable", "admin")
    yield "enable", call("enable", "admin")
    yield "as a member", call("disable", "member")


report(outcomes)
