"""Run-time patches of Cinder. `catalog.py` lists them, and `patching.py` applies a change."""
