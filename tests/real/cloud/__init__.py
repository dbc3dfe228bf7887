"""Unmodified Nova, Placement, Neutron, Glance, Cinder, Barbican and Heat, on loopback."""
