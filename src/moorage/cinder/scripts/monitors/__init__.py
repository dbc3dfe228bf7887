"""The sidecars that check a service's storage, heartbeat and broker, and read the inventory."""
