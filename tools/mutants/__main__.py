"""Test the modules in `guards.yaml`, and fail if a mutant survives that is not recorded there as equivalent."""

import argparse
import os
import sys
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from pathlib import Path

import yaml

from .workspace import Mutant, mutants_of

GUARDS = Path(__file__).with_name("guards.yaml")


@dataclass(frozen=True)
class Score:
    caught: int
    equivalent: int
    survivors: list[str]
    stale: list[str]
    """Records of equivalent mutants that the tests catch, or that no longer exist."""

    def __str__(self) -> str:
        total = self.caught + len(self.survivors)
        return f"{self.caught} of {total} caught ({self.caught / (total or 1):.1%}), and {self.equivalent} equivalent"


def score_of(mutants: list[Mutant], recorded: set[str]) -> Score:
    alive = [mutant.change for mutant in mutants if not mutant.is_caught]
    survivors = [change for change in alive if change not in recorded]
    return Score(len(mutants) - len(alive), len(alive) - len(survivors), survivors, sorted(recorded - set(alive)))


def check(module: str, guard: dict, workers: int) -> Score:
    recorded = {change for group in guard.get("equivalent", ()) for change in group["mutants"]}
    mutants = mutants_of(module, guard["tests"], guard.get("functions", []), workers=workers)
    score = score_of(mutants, recorded)

    lines = [f"{module}: {score}"]
    lines += [f"  survived: {change}" for change in score.survivors]
    lines += [f"  recorded as equivalent, but did not survive: {change}" for change in score.stale]
    if score.survivors:
        lines.append(f"  add a row to {guard['tests'][0]}, as 'Test the guards' in CONTRIBUTING.md describes")
    print("\n".join(lines), flush=True)
    return score


def main() -> int:
    guards = yaml.safe_load(GUARDS.read_text())
    parser = argparse.ArgumentParser(prog="make mutants", usage="%(prog)s [MODULE=PATH]", description=__doc__)
    parser.add_argument("paths", nargs="*", help="modules or folders, such as core/gate.py; default: all")
    paths = [path.rpartition("src/")[2] for path in parser.parse_args().paths]

    for path in paths:
        if not any(path in module for module in guards):
            parser.error(
                f"no module in tools/mutants/{GUARDS.name} matches {path}; correct the path, or add the module"
            )

    modules = [module for module in guards if not paths or any(path in module for path in paths)]
    cores = len(os.sched_getaffinity(0))
    workers = max(1, cores // len(modules))
    with ThreadPoolExecutor(cores) as pool:
        scores = list(pool.map(lambda module: check(module, guards[module], workers), modules))

    total = Score(
        sum(score.caught for score in scores),
        sum(score.equivalent for score in scores),
        [change for score in scores for change in score.survivors],
        [change for score in scores for change in score.stale],
    )
    print(f"all: {total}")
    return 1 if total.survivors or total.stale else 0


if __name__ == "__main__":
    sys.exit(main())
