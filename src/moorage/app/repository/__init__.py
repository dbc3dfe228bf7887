"""Start a git repository for a cloud in use, in which teams serve themselves."""
