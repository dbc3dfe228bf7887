"""Port lookups, shared with the demos."""

from moorage.demo.servers.ports import children, free_address, free_port, holds

__all__ = ["children", "free_address", "free_port", "holds"]
