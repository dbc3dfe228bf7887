"""The declarations of both audits' findings."""

import pytest

from moorage.cinder.audit import findings as cinder
from moorage.keystone.audit import findings as keystone
from moorage.openstack.audit.findings import SEVERITIES


@pytest.mark.parametrize("audit", [keystone, cinder])
def test_kinds_are_declared_most_severe_first(audit):
    severities = [kind.severity for kind in audit.KINDS.values()]
    assert severities == sorted(severities, key=SEVERITIES.index)


def test_every_keystone_kind_has_a_fix():
    assert [kind.id for kind in keystone.KINDS.values() if not kind.fix] == []
