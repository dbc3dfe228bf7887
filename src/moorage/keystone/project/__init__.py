"""The KeystoneProject controller. It writes the project and its quotas, and the backends write its roles."""
