"""Programs that start a service, test a setting, or change Cinder's records."""
