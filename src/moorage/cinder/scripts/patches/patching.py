"""Change Cinder in memory, and refuse to if its code is not what a change expects.

A `target` is written `module:Class.attribute`. A `Change` runs when its service starts, so this imports no Cinder.
"""

from __future__ import annotations

import functools
import inspect
import pkgutil
import re
from collections.abc import Callable
from importlib import import_module
from importlib.metadata import version
from typing import Any

Change = Callable[[], None]
Function = Callable[..., Any]


class Mismatch(Exception):
    """The image lacks something that a patch needs."""


def release() -> tuple[int, ...]:
    return tuple(map(int, re.findall(r"\d+", version("cinder"))))


def nonblocking(value: Any) -> Any:
    """Run a function, or the methods of an object, in a native thread, so that the service keeps its heartbeat."""
    proxy = getattr(import_module("cinder.utils"), "tpool_wrap", None) or import_module("eventlet.tpool").Proxy
    return proxy(value)


def find(target: str) -> Any:
    try:
        return pkgutil.resolve_name(target)
    except (ImportError, AttributeError) as error:
        raise Mismatch(f"the image lacks {target}") from error


def uses(*targets: str) -> Change:
    """Require something that a patch only calls."""

    def change() -> None:
        for target in targets:
            find(target)

    return change


def wrap(target: str, wrapper: Function, *, since: tuple[int, ...] = ()) -> Change:
    """Send each call to `wrapper`, with the original function as an extra first argument.

    Apart from `self`, the wrapper names its parameters as the target does. `since` is the first release that has it.
    """

    def change() -> None:
        if since and release() < since:
            return

        original = find(target)
        bound = functools.partial(wrapper, original)
        if not _takes_same_arguments(bound, original):
            raise Mismatch(f"{target} takes other arguments in the image")

        @functools.wraps(original)
        def patched(*args: Any, **kwargs: Any) -> Any:
            return bound(*args, **kwargs)

        setattr(*_owner_and_name(target), patched)

    return change


def add(target: str, function: Function, *, called_by: str = "") -> Change:
    """Define a name that is forwarded, built in or new. It would have no effect unless `called_by` uses that name."""

    def change() -> None:
        owner, name = _owner_and_name(target)
        if called_by and name not in inspect.unwrap(find(called_by)).__code__.co_names:
            raise Mismatch(f"{called_by} does not call {name} in the image")

        setattr(owner, name, function)

    return change


def _owner_and_name(target: str) -> tuple[Any, str]:
    module, _, path = target.partition(":")
    owner, _, name = path.rpartition(".")
    return find(f"{module}:{owner}"), name


def _takes_same_arguments(wrapper: Function, original: Function) -> bool:
    expected = list(inspect.signature(wrapper).parameters)
    actual = list(inspect.signature(original).parameters)

    start = 1 if actual[:1] == ["self"] else 0
    end = expected.index("args") if "args" in expected else None
    return expected[start:end] == actual[start:end]
