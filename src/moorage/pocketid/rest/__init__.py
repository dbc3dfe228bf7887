"""The Pocket-ID REST client. Its public names are loaded from `client` on first use, to keep `moorage lint` fast."""

from importlib import import_module
from importlib.util import find_spec
from typing import TYPE_CHECKING, Any

from moorage.compat import RENAMED, current_name

if TYPE_CHECKING:
    from .client import *  # noqa: F403


def __getattr__(name: str) -> Any:
    if name != "__all__" and (name.startswith("_") or find_spec(f"{__name__}.{name}")):
        raise AttributeError(name)  # the import system then loads a submodule itself
    client = import_module(f"{__name__}.client")
    if name == "__all__":
        return [*client.__all__, *(old for old, new in RENAMED.items() if new in client.__all__)]
    return getattr(client, current_name(name))
