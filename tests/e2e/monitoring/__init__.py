"""The alerts and the dashboard on a real Prometheus."""
