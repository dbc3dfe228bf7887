"""List the public members and parameters of the released Python names.

To record a release, run this file with that release on PYTHONPATH and its version as the argument.
"""

import importlib
import inspect
import sys
from pathlib import Path


def parameters(path, function):
    try:
        signature = inspect.signature(function)
    except (TypeError, ValueError):
        return
    for position, item in enumerate(signature.parameters.values()):
        if item.kind not in (item.VAR_KEYWORD, item.VAR_POSITIONAL) and item.name not in ("self", "cls"):
            place = "*" if item.kind is item.KEYWORD_ONLY else position
            yield f"{path}({place}:{item.name}{'' if item.default is item.empty else '='})"


def members(path, cls, *, inherited):
    for base in cls.__mro__:
        if inherited or base.__module__.startswith("moorage"):
            for name in {*vars(base), *vars(base).get("__annotations__", ())}:
                if not name.startswith("_"):
                    yield f"{path}.{name}"
                    if inspect.isfunction(inspect.getattr_static(cls, name, None)):
                        yield from parameters(f"{path}.{name}", getattr(cls, name))


def signatures(release, *, inherited=False):
    """With `inherited`, members that come from a library's base class count too."""
    for line in Path(__file__).with_name(f"interface-{release}.txt").read_text().splitlines():
        if line.startswith("py "):
            _, module, name = line.split()
            value, path = getattr(importlib.import_module(module), name), f"{module}.{name}".removeprefix("moorage.")
            if inspect.isclass(value):
                yield from members(path, value, inherited=inherited)
            if inspect.isfunction(value) or (inspect.isclass(value) and not hasattr(value, "__members__")):
                yield from parameters(path, value)


if __name__ == "__main__":
    print("\n".join(sorted(set(signatures(sys.argv[1])))))
