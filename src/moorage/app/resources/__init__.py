"""Write, inspect and delete stored resources, as kubectl's verbs do."""
