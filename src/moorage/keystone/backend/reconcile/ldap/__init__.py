"""Reconcile an LDAP backend."""
