"""Find and explain faults in any Cinder. The rules are pure, and the status of our own Cinder uses them too."""
