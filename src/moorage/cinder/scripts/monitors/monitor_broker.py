"""Check that the broker accepts the service's login."""

from __future__ import annotations

import configparser
import os
import ssl
from urllib.parse import unquote

from .faults import TIMEOUT, Facts, Fault


def check_broker(config: configparser.ConfigParser) -> Facts:
    """Log in to the first broker that responds, with the service's transport URL and its cinder.conf."""
    import amqp

    # urlsplit refuses some lists of hosts with IPv6 addresses.
    hosts, _, path = os.environ["OS_DEFAULT__TRANSPORT_URL"].removeprefix("rabbit://").partition("/")
    brokers, vhost, problems = hosts.split(","), unquote(path) or "/", []
    timeouts = dict.fromkeys(("connect_timeout", "read_timeout", "write_timeout"), TIMEOUT / len(brokers))
    for broker in brokers:
        login, _, address = broker.rpartition("@")
        user, _, password = map(unquote, login.partition(":"))
        try:
            with amqp.Connection(address, user, password, virtual_host=vhost, ssl=_tls(config), **timeouts):
                return {}
        except amqp.AccessRefused:
            message = f'broker {address} refuses the login of "{user}"; check the Secret in spec.messaging.secretRef'
            raise Fault("BrokerLoginRefused", message) from None
        except amqp.NotAllowed:
            message = f'broker {address} does not allow "{user}" on virtual host "{vhost}"; check spec.messaging.vhost'
            raise Fault("BrokerLoginRefused", message) from None
        except ssl.SSLError as error:
            problems.append(f"TLS with broker {address} fails ({error.reason}); check spec.messaging.tls")
        except (OSError, amqp.AMQPError):
            problems.append(f"broker {address} does not accept connections")
    raise Fault("BrokerUnreachable", "; ".join(problems))


def _tls(config: configparser.ConfigParser) -> Facts | bool:
    if not config.getboolean("oslo_messaging_rabbit", "ssl", fallback=False):
        return False
    ca_file = config.get("oslo_messaging_rabbit", "ssl_ca_file", fallback="")
    return {"ca_certs": ca_file, "cert_reqs": ssl.CERT_REQUIRED} if ca_file else True
