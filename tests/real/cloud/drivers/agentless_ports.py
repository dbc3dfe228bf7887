"""A Neutron mechanism driver for a cloud without agents. Nova refuses a port that is not bound."""

from neutron_lib.plugins.ml2 import api


class Driver(api.MechanismDriver):
    connectivity = "l2"

    def initialize(self):
        pass

    def bind_port(self, context):
        segment = context.segments_to_bind[0]
        context.set_binding(segment["id"], "ovs", {"port_filter": False}, status="ACTIVE")
