"""A nova-compute that exchanges the caller's token where it may. Usage: exchanging_compute.py OPTIONS_JSON [ARGUMENT...]"""

import functools
import json
import sys

from nova.cmd import compute  # first, because it chooses the threading model
from nova.context import RequestContext

from moorage_auth.plugins import exchange_or_forward

OPTIONS = json.loads(sys.argv.pop(1))
stock_plugin = RequestContext.get_auth_plugin


@functools.lru_cache(256)
def get_auth_plugin(context):
    forward = stock_plugin(context)
    return exchange_or_forward(token=context.auth_token, domain_id=context.user_domain_id, forward=forward, **OPTIONS)


RequestContext.get_auth_plugin = get_auth_plugin
compute.main()
