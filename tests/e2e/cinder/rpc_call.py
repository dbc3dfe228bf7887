"""Serve Cinder's scheduler topic with oslo.messaging, and print the results of a fanout and a call.

Usage: rpc_call.py --config-file FILE, with OS_DEFAULT__TRANSPORT_URL in the environment.
"""

import os
import queue

import oslo_messaging as messaging
from oslo_config import cfg

received = queue.Queue()


class Endpoint:
    def echo(self, _context, text):
        received.put(text)
        return text


if __name__ == "__main__":
    cfg.CONF()
    transport = messaging.get_rpc_transport(cfg.CONF)
    messaging.get_rpc_server(
        transport, messaging.Target(topic="cinder-scheduler", server="cinder"), [Endpoint()]
    ).start()
    client = messaging.get_rpc_client(transport, messaging.Target(topic="cinder-scheduler"), timeout=20)
    client.prepare(fanout=True).cast({}, "echo", text="fanout")
    print(received.get(timeout=20), client.call({}, "echo", text="call"), flush=True)
    os._exit(0)  # like a killed pod, which leaves its queues behind
