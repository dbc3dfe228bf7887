"""Read who has access to any Keystone. The audit, the review and offboarding all read it here."""
