"""Admission rules for the Widget kind, and helpers to call and register its webhooks."""

import ssl
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import aiohttp

from moorage.core.meta import JsonObject
from moorage.http.certificates import Pair
from moorage.schema.fielderror import FieldError, invalid, required
from moorage.schema.review import Admission, Review, Verdict, verdict

from .widget import KIND, widget


def default(obj: JsonObject) -> JsonObject:
    obj["spec"].setdefault("color", "grey")
    return obj


def validation_errors(review: Review) -> Iterator[FieldError]:
    spec = review.object["spec"]
    if "bad" in spec.get("text", ""):
        yield invalid("spec.text", spec["text"], "must not be bad")
    if not spec.get("color"):
        yield required("spec.color", "a color is needed")
    for position, part in enumerate(spec.get("parts", ())):
        if "bad" in part:
            yield invalid(f"spec.parts[{position}]", part, "must not be bad")
    if any(item["spec"].get("color") == spec.get("color") for item in review.siblings):
        yield invalid("spec.color", spec.get("color"), "another widget has it")


def check(review: Review) -> Verdict:
    return verdict(
        validation_errors(review), ["green is out of fashion"] if review.object["spec"].get("color") == "green" else []
    )


ADMISSION = Admission(KIND, default, check)
VALIDATE, MUTATE = ADMISSION.validate_path, ADMISSION.mutate_path


def review(obj: JsonObject, old: JsonObject | None = None, **request: Any) -> JsonObject:
    body = {
        "uid": "u1",
        "operation": "CREATE" if old is None else "UPDATE",
        "name": obj["metadata"]["name"],
        "namespace": "default",
        "object": obj,
        "oldObject": old,
        **request,
    }
    return {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "request": body}


def colored_widget(name: str, text: str = "fine", color: str = "red", **spec: Any) -> JsonObject:
    obj = widget(name, text)
    obj["spec"] |= {"color": color, **spec}
    return obj


def write_certificate(folder: Path, pair: Pair) -> None:
    folder.mkdir(exist_ok=True)
    (folder / "tls.crt").write_text(pair.certificate)
    (folder / "tls.key").write_text(pair.key.reveal())


def session_trusting(authority: Pair) -> aiohttp.ClientSession:
    context = ssl.create_default_context(cadata=authority.certificate)
    return aiohttp.ClientSession(connector=aiohttp.TCPConnector(ssl=context, force_close=True))


def configuration(kind: str, name: str) -> JsonObject:
    """Build a configuration with two webhooks: one for our Service and one for another."""
    rule = {"apiGroups": ["x.io"], "apiVersions": ["v1"], "operations": ["CREATE"], "resources": ["things"]}
    webhooks = [
        {
            "name": f"a.{service}.internal", "rules": [rule], "sideEffects": "None", "admissionReviewVersions": ["v1"],
            "clientConfig": {"service": {"namespace": "default", "name": service, "path": VALIDATE}},
        }
        for service in ("moorage-webhook", "stranger")
    ]  # fmt: skip
    return {"kind": kind, "metadata": {"name": name}, "webhooks": webhooks}
