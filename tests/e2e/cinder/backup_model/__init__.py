"""A model of volumes and their backups, which is compared with a real Cinder after each sequence of requests."""
