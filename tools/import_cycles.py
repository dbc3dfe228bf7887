"""Check that no modules import each other, even for types or inside a function (`make check`)."""

import sys
from graphlib import CycleError, TopologicalSorter

import grimp


def import_cycle(graph: grimp.ImportGraph) -> list[str]:
    """Return one cycle, in which each module imports the next. The list is empty if there is none."""
    importers = {module: graph.find_modules_that_directly_import(module) for module in sorted(graph.modules)}
    try:
        TopologicalSorter(importers).prepare()
    except CycleError as error:
        return list(error.args[1])
    return []


if __name__ == "__main__":
    if cycle := import_cycle(grimp.build_graph("moorage", "moorage_auth", cache_dir=None)):
        sys.exit(f"import cycle: {' -> '.join(cycle)}\nMove what these modules share to a module of its own.")
