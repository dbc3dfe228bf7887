"""Exit with the cause unless the broker accepts Cinder's login and queues. The services only log it, and retry or exit.

Usage: check_broker.py CONFIG_FILE [CA_FILE], with OS_DEFAULT__TRANSPORT_URL in the environment. A CA file turns on TLS.
The check leaves nothing on the broker.
"""

from __future__ import annotations

import os
import ssl
import sys
import time
import uuid
from typing import Any
from urllib.parse import unquote

import amqp
from oslo_config import cfg

ATTEMPTS = 20
TOPIC = "cinder-scheduler"
GUIDE = 'see "Switch to quorum queues" in the guide "Connect Cinder to other services"'


class Unreachable(Exception):
    """No broker responds."""


class LoginRefused(Exception):
    """A broker refuses the user or the password."""


def read_config(path: str) -> Any:
    conf = cfg.ConfigOpts()
    conf.register_opt(cfg.StrOpt("control_exchange", default="openstack"))
    for name in ("rabbit_quorum_queue", "rabbit_transient_quorum_queue", "amqp_durable_queues", "amqp_auto_delete"):
        conf.register_opt(cfg.BoolOpt(name, default=False), "oslo_messaging_rabbit")
    conf(["--config-file", path])
    return conf


def queue_kind(quorum: bool, durable: bool = False) -> dict[str, Any]:
    arguments = {"x-queue-type": "quorum"} if quorum else {}
    return {"durable": quorum or durable, "auto_delete": False, "arguments": arguments}


def refusal(connection: Any, kind: dict[str, Any]) -> str | None:
    """Return why the broker refuses a queue of this kind, or None if it accepts one.

    This declares and deletes a test queue, which expires if this process is killed in between.
    """
    name, channel = f"{TOPIC}_fanout_{uuid.uuid4().hex}", connection.channel()
    try:
        channel.queue_declare(name, **{**kind, "arguments": {**kind["arguments"], "x-expires": 60_000}})
    except amqp.AccessRefused:
        return "does not let this user declare queues; grant it configure, write and read on the virtual host"
    except amqp.AMQPError as error:
        if "transient_nonexcl_queues" in str(error):
            return f"refuses classic queues, as RabbitMQ 4.3 does; set spec.messaging.queueType to Quorum, and {GUIDE}"
        raise
    channel.queue_delete(name)
    return None


def conflict(connection: Any, conf: Any, kind: dict[str, Any]) -> str | None:
    """Describe an existing exchange or scheduler queue that is for another queue type, or return None.

    This declares each of them again if it exists, which fails if its type differs.
    """
    options, exchange = conf.oslo_messaging_rabbit, conf.control_exchange
    shared = {"durable": kind["durable"], "auto_delete": options.amqp_auto_delete}
    declarations = (
        (f'exchange "{exchange}"', "exchange_declare", (exchange, "topic"), shared),
        (f'queue "{TOPIC}"', "queue_declare", (TOPIC,), {**kind, **shared}),
    )
    # For durable classic queues, oslo.messaging falls back to transient ones by itself.
    falls_back = options.amqp_durable_queues and not options.rabbit_quorum_queue
    fatal = ["'x-queue-type'"] if falls_back else ["'x-queue-type'", "'durable'"]
    for what, method, names, properties in declarations:
        declare = getattr(connection.channel(), method)
        try:
            declare(*names, passive=True)
            declare(*names, **properties)
        except amqp.NotFound:
            continue
        except amqp.PreconditionFailed as error:
            if any(f"inequivalent arg {name}" in str(error) for name in fatal):
                other = "Classic" if options.rabbit_quorum_queue else "Quorum"
                return (
                    f"already has {what} for another type of queue; use an empty virtual host, or set"
                    f" spec.messaging.queueType to {other}; {GUIDE}"
                )
    return None


def queue_fault(connection: Any, conf: Any) -> str | None:
    options = conf.oslo_messaging_rabbit
    topics = queue_kind(options.rabbit_quorum_queue, options.amqp_durable_queues)
    replies = queue_kind(options.rabbit_transient_quorum_queue)
    return (
        refusal(connection, topics)
        or (refusal(connection, replies) if replies != topics else None)
        or conflict(connection, conf, topics)
    )


def tls_options(address: str, ca_file: str) -> dict[str, Any]:
    """Verify the broker's name if the image's oslo.messaging does. Older versions check only the CA."""
    from oslo_messaging import opts  # type: ignore[import-not-found]

    options = {"ca_certs": ca_file, "cert_reqs": ssl.CERT_REQUIRED}
    defaults = {option.name: option.default for _, group in opts.list_opts() for option in group}
    if defaults.get("ssl_enforce_hostname_verification"):
        options["server_hostname"] = address.rpartition(":")[0].strip("[]")
    return options


def broker_fault(url: str, conf: Any, ca_file: str, *, every: bool = False) -> str | None:
    """Return the objection of the first broker that responds, or raise Unreachable or LoginRefused.

    With `every`, all brokers that respond must pass. Otherwise one with a bad certificate counts as a lost node.
    """
    brokers, _slash, path = url.removeprefix("rabbit://").partition("/")
    vhost = unquote(path)
    problem = tls_fault = ""
    has_passed = False

    for broker in brokers.split(","):
        login, _at, address = broker.rpartition("@")
        user, _colon, password = map(unquote, login.partition(":"))
        tls = tls_options(address, ca_file) if ca_file else False
        try:
            with amqp.Connection(address, user, password, virtual_host=vhost, ssl=tls, connect_timeout=5) as opened:
                if not has_passed and (fault := queue_fault(opened, conf)):
                    return f"broker {address} {fault}"
            if not every:
                return None
            has_passed = True
        except amqp.AccessRefused:
            message = f'broker {address} refuses the login of "{user}"; check the Secret in spec.messaging.secretRef'
            raise LoginRefused(message) from None
        except amqp.NotAllowed:
            return f'broker {address} does not allow "{user}" on virtual host "{vhost}"; check spec.messaging.vhost'
        except ssl.SSLError as error:
            tls_fault = f"broker {address}: {error}; check spec.messaging.tls"
            if every and isinstance(error, ssl.SSLCertVerificationError):
                return tls_fault
        except (OSError, amqp.AMQPError) as error:
            problem = f"broker {address}: {error}"

    if has_passed:
        return None
    if tls_fault:
        return tls_fault
    raise Unreachable(problem)


def main(config_file: str, ca_file: str = "") -> str | None:
    conf, problem = read_config(config_file), ""
    for _ in range(ATTEMPTS):
        try:
            return broker_fault(os.environ["OS_DEFAULT__TRANSPORT_URL"], conf, ca_file)
        except LoginRefused as error:
            return str(error)
        except Unreachable as error:
            problem = str(error)
        time.sleep(1)
    return problem


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
