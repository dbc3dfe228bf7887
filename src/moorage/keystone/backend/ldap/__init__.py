"""LDAP backends: options, rendering and the directory probe."""
