"""Programs that run in Cinder's pods. `workload/scripts.py` ships this package, which imports no other part of Moorage."""
