"""RBAC decisions, escalation prevention and the default roles, without I/O."""
