"""What any process needs from its host: files, Linux calls and background tasks."""
