"""`moorage run --systems` must need no more than the RBAC rules that the chart grants for those systems."""

import pytest

from moorage.app import operator
from moorage.core.errors import InputError


def options(**changes):
    fixed = {"kinds": (), "namespace": "", "leader_elect": False, "webhooks": True, "webhook_bind": ":0"}
    fixed |= {"webhook_url": None, "webhook_certificates": None, "metrics_bind": ":0", "health_bind": ":0"}
    fixed |= {"workers": 1, "resync": 600, "allowed": (), "kubeconfig": None, "context": None}
    return operator.RunOptions(**fixed | changes)


@pytest.mark.parametrize(
    ("changes", "flag"),
    [({"systems": ("nova",)}, "--systems"), ({"systems": ("cinder",), "kinds": ("Keystone",)}, "--kinds")],
)
def test_an_impossible_selection_is_refused(changes, flag):
    with pytest.raises(InputError, match=flag):
        options(**changes)
