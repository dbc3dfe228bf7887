"""Check that the engine patch fits the installed Heat."""

from __future__ import annotations

from inspect import signature

SERIES = ("25", "26", "27")
# The parameters of each wrapped method. "..." stands for any others, which the wrapper passes on.
WRAPPED = {
    "Stack": {
        "load": {"stack", "use_stored_context", "check_refresh_cred", "..."},
        "store": {"self", "..."},
    },
    "EngineService": {
        "_prepare_stack_updates": {"self", "cnxt", "..."},
        "delete_stack": {"self", "cnxt", "stack_identity"},
        "resource_signal": {"self", "cnxt", "stack_identity", "resource_name", "details", "sync_call"},
    },
}


class Unsupported(ValueError):
    def __init__(self, problem: str) -> None:
        fix = "install a supported Heat, upgrade moorage-auth or set the option to false"
        super().__init__(f"[service_grants] patch_engine: {problem}; {fix}")


def check_series(installed: str) -> None:
    if installed.partition(".")[0] not in SERIES:
        raise Unsupported(f"supports only Heat {', '.join(SERIES)}, but this is {installed}")


def check_methods(*classes: type) -> None:
    """Raise Unsupported if a wrapped method of these classes has unexpected parameters.

    A later release of a series, or a vendor's build, may have changed a wrapped method.
    """
    for owner in classes:
        for name, expected in WRAPPED[owner.__name__].items():
            method = getattr(owner, name, None)
            found = set(signature(method).parameters) if method else set()

            fits = expected - found == {"..."} if "..." in expected else expected == found
            if not fits:
                raise Unsupported(f"this Heat has changed {owner.__name__}.{name}")
