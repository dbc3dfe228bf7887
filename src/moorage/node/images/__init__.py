"""Local images: root filesystems built once from a recipe and mounted read-only into pods."""
