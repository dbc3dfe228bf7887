"""A marker type for host paths in bubblewrap arguments, which the supervisor stages for the pod's user."""


class Source(str):
    """An absolute host path, with no symlinks that a pod could have created."""

    __slots__ = ()
