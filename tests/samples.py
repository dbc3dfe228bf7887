"""The marker `sample(N)`, for a test whose cases are slow variants of one rule.

CI runs N of the cases, spread evenly over their order. The others become acceptance tests.
"""

from collections import defaultdict

import pytest

OUTSIDE_CI = ("acceptance", "soak")


def mark_cases_outside_samples(items):
    cases_by_test = defaultdict(list)
    for item in items:
        if item.get_closest_marker("sample") and not any(map(item.get_closest_marker, OUTSIDE_CI)):
            cases_by_test[item.parent, item.originalname].append(item)

    for cases in cases_by_test.values():
        [size] = cases[0].get_closest_marker("sample").args
        chosen = {number * len(cases) // size for number in range(size)}

        for index, case in enumerate(cases):
            if index not in chosen:
                case.add_marker(pytest.mark.acceptance)
