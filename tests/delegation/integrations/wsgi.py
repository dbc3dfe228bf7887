"""Call an application through real middleware."""

import webob
from oslo_config import cfg

from moorage_auth import middleware


def echo(environ, start_response):
    return webob.Response(json=dict(webob.Request(environ).headers))(environ, start_response)


def protect(filter_factory, application=echo, **options):
    """A function from a token and extra headers to the response, whose JSON is the headers the application saw."""
    conf = cfg.ConfigOpts()
    conf([], project="test", default_config_files=[], default_config_dirs=[])
    app = filter_factory({}, **{"oslo_config_config": conf, "token_cache_time": -1, **options})(application)
    # The middleware has no way to close its pooled connections, which would outlive the server under test.
    app._session.additional_headers["Connection"] = "close"

    def call(token=None, headers=(), path="/", environ=None):
        sent = {"X-Auth-Token": token, "Authorization": f"Bearer {token}"} if token else {}
        return webob.Request.blank(path, environ, headers=sent | dict(headers)).get_response(app)

    return call


def default_filter(public_endpoint, endpoint):
    """Like `protect`, for a filter that is given only addresses, and receives only delegated tokens."""
    return protect(
        middleware.filter_factory,
        auth_type="none",
        token_cache_time=300,
        www_authenticate_uri=endpoint,
        delegation_public_endpoint=public_endpoint,
        delegation_endpoint=endpoint,
    )
