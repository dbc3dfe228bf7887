"""The CinderBackupBackend kind. Its Cinder runs the backup service, and this controller reports on it."""
