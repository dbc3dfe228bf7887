"""The seconds for which an API with the filter's default options may lag behind a change."""

SERVICE_BOUND = 5
"""For a change that the delegation service knows, such as a deleted grant."""
KEYSTONE_BOUND = 60
"""For a change that only Keystone knows, such as a disabled user."""
OUTAGE_BOUND = 300
"""After the last check, while no node can be reached. This is the default of `token_cache_time`."""

RETRY_BOUND = 2
"""After an outage, a worker may wait this long before it asks a node again."""
NEW_KEY_BOUND = 1.5
"""A worker may refuse a valid token for this long, if its signing key was not published in advance."""
