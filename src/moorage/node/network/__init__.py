"""Local networking: loopback addresses, Service names and forwarding from Services to pods."""
