"""Backend metrics and their removal."""

from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from prometheus_client import REGISTRY
from tests.keystone.backend.harness import BACKENDS, KEY, NAMESPACE, harness
from tests.keystone.backend.waiting import settle

from moorage.core.meta import Key
from moorage.keystone.backend.reconcile import metrics
from moorage.keystone.backend_settings.render_inputs import Document

NAME = "keystone_operator_identity_backend"
LABELS = {"backend": KEY.name, "namespace": NAMESPACE}


def value(name: str, **more: str) -> float | None:
    """A sample of the process's registry."""
    return REGISTRY.get_sample_value(f"{NAME}_{name}", {**LABELS, **more})


async def test_backend_metrics_are_removed_with_the_backend(tmp_path: Path) -> None:
    async with harness(tmp_path) as env:
        await env.oidc()
        await settle(env)
        assert value("ready") == 0
        await env.attach(KEY.name)
        await settle(env)
        assert value("ready") == 1
        assert (value("requests_total", method="PUT") or 0) >= 3
        await env.client.delete(BACKENDS, KEY)
        await settle(env)
        await env.detach_all()
        await settle(env)
        await settle(env)
        assert await env.stored() is None
    assert value("ready") is None
    assert value("requests_total", method="PUT") is None


def test_metadata_age_and_certificate_expiry_are_exported_only_if_known() -> None:
    now = datetime(2026, 1, 2, tzinfo=UTC)
    key = Key(NAMESPACE, "x")
    labels = {"backend": "x", "namespace": NAMESPACE}
    metrics.document(key, Document(b"", fetched=now - timedelta(hours=1)), now)
    metrics.certificate(key, "2036-01-01T00:00:00Z")
    assert REGISTRY.get_sample_value(f"{NAME}_metadata_age_seconds", labels) == 3600
    assert REGISTRY.get_sample_value(f"{NAME}_certificate_expiry_timestamp_seconds", labels) == pytest.approx(
        datetime(2036, 1, 1, tzinfo=UTC).timestamp()
    )
    metrics.document(key, Document(b""), now)
    metrics.certificate(key, "")
    assert REGISTRY.get_sample_value(f"{NAME}_metadata_age_seconds", labels) is None
    assert REGISTRY.get_sample_value(f"{NAME}_certificate_expiry_timestamp_seconds", labels) is None
