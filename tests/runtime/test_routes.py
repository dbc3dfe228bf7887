"""A Gateway's verdict counts only for the generation of the route that it has read."""

import pytest

from moorage.runtime.routes import route_problem


@pytest.mark.parametrize(("observed", "is_accepted"), [(2, True), (1, False), (None, True)])
def test_acceptance_of_an_earlier_generation_does_not_count(observed, is_accepted):
    accepted = {"type": "Accepted", "status": "True"} | ({"observedGeneration": observed} if observed else {})
    parent = {"parentRef": {"name": "public"}, "conditions": [accepted]}
    route = {"metadata": {"generation": 2}, "status": {"parents": [parent]}}

    assert (route_problem(route, "public") == "") == is_accepted
