"""`moorage render` builds a deployed instance's children from files alone."""

from datetime import UTC, datetime
from typing import Any

from tests.pocketid.admission import complete

from moorage.core.meta import JsonObject
from moorage.pocketid import offline
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.types.instance import KIND

NOW = datetime(2026, 11, 30, 12, tzinfo=UTC)
SMALL: JsonObject = {"encryptionKey": {"generate": True}, "appUrl": "https://id.example.org"}
MAIL = {"valueFrom": {"secretKeyRef": {"name": "mail", "key": "password"}}}
WRITTEN_IMAGE = {"spec": {"containers": [{"name": "pocket-id", "image": "pocket-id:v3.6.0"}]}}


def rendered(
    secrets: tuple[JsonObject, ...] = (), image: str = "pocket-id:v2.17.0", namespace: str = "identity", **spec: Any
) -> offline.Rendered:
    """Render a minimal instance with these extra fields."""
    meta = {"name": "main", "namespace": namespace}
    body = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": meta, "spec": {**SMALL, **spec}}
    return offline.children(complete(ADMISSION, body), secrets, image, NOW)


def names(found: offline.Rendered) -> list[str]:
    return [f"{item['kind']}/{item['metadata']['name']}" for item in found.children]


def test_rendering_is_deterministic_and_omits_generated_keys() -> None:
    found = rendered(route={"enabled": True, "parentRefs": [{"name": "gateway"}]}, deploymentType="StatefulSet")
    assert names(found) == ["PersistentVolumeClaim/main-data", "Service/main", "StatefulSet/main", "HTTPRoute/main"]
    assert found.why == ""
    assert offline.PLACEHOLDER not in str(found.children)
    assert found == rendered(route={"enabled": True, "parentRefs": [{"name": "gateway"}]}, deploymentType="StatefulSet")


def test_keys_and_settings_from_files_are_rendered() -> None:
    mail: JsonObject = {
        "kind": "Secret",
        "metadata": {"name": "mail", "namespace": "identity"},
        "stringData": {"password": "hunter2"},
    }
    found = rendered(
        (mail,),
        encryptionKey={"value": "a-key-of-more-than-sixteen"},
        smtp={"host": "mail", "from": "id@example.org", "password": MAIL},
    )
    assert names(found)[:2] == ["Secret/main-held-encryption-key", "Secret/main-settings"]
    assert names(found)[-1] == "Deployment/main"


def test_missing_input_is_reported_and_stops_rendering() -> None:
    found = rendered(smtp={"host": "mail", "from": "id@example.org", "password": MAIL})
    assert names(found) == []
    assert 'Secret "mail" does not exist' in found.why
    assert "spec.image is not set" in rendered(image="").why


def test_secret_without_a_namespace_is_in_the_default_namespace() -> None:
    key = {"kind": "Secret", "metadata": {"name": "keys"}, "stringData": {"key": "k" * 32}}
    spec = {**SMALL, "encryptionKey": {"valueFrom": {"secretKeyRef": {"name": "keys", "key": "key"}}}}
    assert 'Secret "keys" does not exist' in rendered((key,), **spec).why
    found = rendered((key,), namespace="default", **spec)
    assert (found.why, names(found)[-1]) == ("", "Deployment/main")


def test_existing_claim_is_mounted_and_not_rendered() -> None:
    found = rendered(persistence={"existingClaim": "data"}, podTemplate=WRITTEN_IMAGE)
    assert (found.why, names(found)) == ("", ["Service/main", "Deployment/main"])
    volumes = found.children[-1]["spec"]["template"]["spec"]["volumes"]
    assert {"claimName": "data"} in [volume.get("persistentVolumeClaim") for volume in volumes]
