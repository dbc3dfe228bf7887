"""Keystone's cache on three memcached servers, while nftables drops real packets."""
