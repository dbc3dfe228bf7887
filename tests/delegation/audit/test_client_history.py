"""A client's last state does not depend on the order in which its changes are read."""

from datetime import timedelta
from itertools import permutations

import pytest

from moorage.delegation.audit.client_history import ClientChange, last_state
from moorage.delegation.clients.models import Client
from moorage.delegation.models import utcnow

NOW = utcnow()
OUTCOMES = {">": "success", "?": "unknown", "x": "failure"}


def state(digit):
    """The digit is the state's time, by a clock that may step in either direction."""
    names = {"client_id": "id", "provider_id": "heat", "domain_id": "default"}
    time = NOW + timedelta(hours=int(digit))
    return Client(**names, token_endpoint_auth_method="tls_client_auth", created_at=NOW, updated_at=time)


@pytest.mark.parametrize(
    ("steps", "has_ids", "expected"),
    [
        pytest.param("5>3 3>1", False, "1", id="slow clock"),
        pytest.param("8>9 9>5", False, "5", id="fast clock before the backup"),
        pytest.param("1>2 5>6", False, "6", id="gap before the backup"),
        pytest.param("6>7", False, None, id="gap after the backup"),
        pytest.param("1>2", True, None, id="gap under a slow clock"),
        pytest.param("5>6 6>5 5>6", True, "6", id="cycle"),
        pytest.param("6>5 5>6", False, None, id="cycle around the backup"),
        pytest.param("5>6 5>7", True, None, id="fork"),
        pytest.param("5x6", True, "5", id="failure"),
        pytest.param("5?6", True, None, id="unknown outcome"),
        pytest.param("5?6 6>7", True, "7", id="unknown but continued"),
        pytest.param("5?6 5>7", True, "7", id="unknown but retried"),
    ],
)
def test_last_state_after_a_backup_of_state_5(steps, has_ids, expected):
    in_backup = False if has_ids else None
    changes = [ClientChange(state(old), state(new), OUTCOMES[sign], in_backup) for old, sign, new in steps.split()]

    for order in permutations(changes):
        client, certain = last_state(state("5"), order)
        assert (client if certain else None) == (expected and state(expected))
