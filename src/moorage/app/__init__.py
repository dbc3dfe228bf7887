"""Start-up wiring, and the logic behind commands that span several systems."""
