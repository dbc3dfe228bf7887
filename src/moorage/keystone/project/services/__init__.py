"""Quotas, volume types and data of one project, in the services other than Keystone."""
