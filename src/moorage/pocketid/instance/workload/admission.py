"""Admission checks for a deployed server's pod, Service, volume and environment."""

import re
from collections.abc import Iterator
from functools import cache
from typing import Any, Final

from pydantic import ValidationError

from moorage.core import names
from moorage.core.invisible import has_invisible
from moorage.core.meta import JsonObject, value_at
from moorage.core.quantity import parse_quantity
from moorage.pocketid.types.instance import SETTINGS_BLOCKS, PocketIDInstance, Spec
from moorage.pocketid.types.instance_deployment import Persistence, Sensitive, TrustedProxies, Volume
from moorage.pocketid.validation import duplicates
from moorage.schema.crd.generate import schema_of
from moorage.schema.fielderror import FieldError, forbidden, invalid, not_supported, required
from moorage.schema.model import Model
from moorage.schema.review import Finding, Review
from moorage.schema.structural import Structural, check

from . import ldap, merging
from .children import selector
from .edits import hold_warnings, host_edits
from .environment import RESERVED_VARIABLES, VERSION_3_PASSKEY_SETTINGS, passkey_variable
from .images import is_moving, is_newer, is_version_2, series_of_image, with_image
from .pods import CONTAINER, desired_env, written_image
from .security import root_warnings
from .server_settings import skips_verification, startup_errors, too_new_for, unsupported_image

_MODES: Final = ("ReadOnlyMany", "ReadWriteMany", "ReadWriteOnce", "ReadWriteOncePod")
_PASSKEY_SETTINGS: Final = (
    "allowSyncedPasskeys",
    "authenticatorAttachment",
    "userVerification",
    *VERSION_3_PASSKEY_SETTINGS,
)
_SETTING: Final = re.compile(r"[A-Za-z][A-Za-z0-9_]*")
_VARIABLE: Final = re.compile(r"[ -<>-~]+")


def children(instance: PocketIDInstance, review: Review) -> Iterator[Finding]:
    if instance.spec.external is not None:
        return

    instance = with_image(instance, written_image(instance.spec))
    spec = instance.spec

    yield from _image(spec.image or "")
    yield from too_new_for(spec)
    yield from _labels(spec)
    yield from _variables(spec)
    yield from _passkeys(spec)
    if is_version_2(spec.image):  # version 3 does not start with these mistakes
        yield from _email_verification(instance)
    yield from _volume("spec.persistence", spec.volume)
    yield from _volume("spec.persistence.cache", spec.cache)
    yield from _data_without_volume(instance)
    yield from _templates(instance)
    yield from _ignored_settings(spec)
    yield from _untyped_fields(review.object["spec"])

    # A path in appUrl has its own warning.
    yield from (error for error in startup_errors(instance) if error.path != "spec.appUrl")
    yield from (ldap.ADVICE[name] for name in ldap.missing_identifiers(desired_env(instance)))
    yield from root_warnings(spec)
    yield from _changed(instance, review)


def _image(image: str) -> Iterator[str]:
    series = series_of_image(image)
    if problem := unsupported_image(image):
        yield problem
    elif is_moving(image):
        yield "spec.image: the tag follows every release, so Moorage pins the one that runs; name one, such as v3.6.0"
    elif "@" in image and not series:
        yield "spec.image: a digest names no version, so a change of it waits; add the tag, as in :v3.6.0@sha256:..."
    elif is_newer(series, (2,)) and "-distroless" in image.rpartition(":")[2]:
        yield "spec.image: Pocket-ID 3 publishes no -distroless tags; use the plain tag, which is distroless"


def _labels(spec: Spec) -> Iterator[Finding]:
    labelled = {"spec.labels": spec.labels, "spec.route.labels": spec.route.labels if spec.route else None}
    for path, found in labelled.items():
        for key, value in (found or {}).items():
            yield from (invalid(path, key, reason) for reason in names.qualified_name(key))
            yield from (invalid(f"{path}[{key}]", value, reason) for reason in names.label_value(value))
    noted = {
        "spec.annotations": spec.annotations,
        "spec.route.annotations": spec.route.annotations if spec.route else None,
    }
    for path, found in noted.items():
        for key in found or {}:
            yield from (invalid(path, key, reason) for reason in names.qualified_name(key.lower()))


def _variables(spec: Spec) -> Iterator[Finding]:
    named = [(at, item["name"]) for at, item in enumerate(spec.env or ()) if isinstance(item.get("name"), str)]
    yield from duplicates("spec.env", ((f"[{at}].name", name) for at, name in named), "is set at")
    for index, name in named:
        if name in RESERVED_VARIABLES:
            yield forbidden(f"spec.env[{index}].name", f"{name} is set by the operator; leave it out")
        elif name and not _VARIABLE.fullmatch(name):
            yield invalid(f"spec.env[{index}].name", name, "must be printable ASCII characters other than '='")
    for index, item in enumerate(spec.env or ()):
        if not isinstance(item.get("value"), str | None):
            yield forbidden(f"spec.env[{index}].value", "must be a string; put it in quotes")


def _passkeys(spec: Spec) -> Iterator[Finding]:
    for key, value in (spec.webauthn or {}).items():
        if not _SETTING.fullmatch(key):
            yield invalid(
                "spec.webauthn", key, "must be the name of a setting, such as userVerification or USER_VERIFICATION"
            )
        elif passkey_variable(key) not in map(passkey_variable, _PASSKEY_SETTINGS):
            yield (
                f"spec.webauthn[{key}]: is not a known setting, so the server may ignore it and restrict nothing; the"
                f" known settings are {', '.join(_PASSKEY_SETTINGS)}, and spec.env sets any other variable"
            )
        if isinstance(value, str) and has_invisible(value):
            yield invalid(f"spec.webauthn[{key}]", value, "must not contain control characters")


def _volume(path: str, desired: Volume) -> Iterator[Finding]:
    if not desired.path.startswith("/") or ":" in desired.path:
        yield invalid(f"{path}.path", desired.path, "must be an absolute path without ':'")

    below = desired.sub_path or ""
    if below.startswith("/") or ".." in below.split("/"):
        yield invalid(f"{path}.subPath", below, "must be a relative path without '..'")

    if not desired.access_modes:
        yield required(f"{path}.accessModes", "a volume needs at least one")
    for index, mode in enumerate(desired.access_modes):
        if mode not in _MODES:
            yield not_supported(f"{path}.accessModes[{index}]", mode, _MODES)

    if desired.existing_claim is not None:
        yield from (
            invalid(f"{path}.existingClaim", desired.existing_claim, reason)
            for reason in names.dns1123_subdomain(desired.existing_claim)
        )
        given = {
            "storageClass": desired.storage_class is not None,
            "size": "size" in desired.model_fields_set and desired.size != Persistence().size,
        }
        for name, is_given in given.items():
            if is_given:
                yield f"{path}.{name}: has no effect when existingClaim is set"


def _data_without_volume(instance: PocketIDInstance) -> Iterator[Finding]:
    spec = instance.spec
    keeps_files_elsewhere = desired_env(instance).get("FILE_BACKEND") in ("database", "s3")
    is_stateless = keeps_files_elsewhere and spec.database_url is not None
    if not spec.volume.enabled and not is_stateless:
        yield (
            "spec.persistence.enabled: without a volume, files are lost when the pod stops, and so is the"
            " database unless databaseUrl is set"
        )


def _email_verification(instance: PocketIDInstance) -> Iterator[Finding]:
    env = desired_env(instance)
    if env.get("EMAIL_VERIFICATION") == "required" and "SMTP_HOST" not in env:
        yield (
            "spec.emailNotifications.verificationMode: users cannot verify their address without a mail server; set"
            " spec.smtp, or use optional"
        )

    if env.get("EMAIL_VERIFICATION") == "required" and skips_verification(env):
        yield (
            "spec.emailNotifications.verificationMode: required contradicts addresses that are optional or count as"
            " verified, and Pocket-ID may refuse it; in spec.userManagement, set requireUserEmail: true and"
            " emailsVerified: false"
        )


def _templates(instance: PocketIDInstance) -> Iterator[Finding]:
    """Check that templates merge and do not override selectors or reserved variables."""
    spec = instance.spec
    given = (
        ("spec.podTemplate", spec.pod_template, merging.POD_TEMPLATE),
        ("spec.serviceTemplate", spec.service_template, merging.SERVICE),
        ("spec.route.template", spec.route.template if spec.route else None, merging.PLAIN),
    )
    for path, template, form in given:
        try:
            merging.merged({}, template, form)
            for key in ("ports", "rules"):
                merging.items(merging.split(template)[1], key)
        except merging.TemplateError as error:
            yield invalid(path, "{...}", str(error))  # its variables may hold secrets
    for key, value in _items_at(spec.pod_template, "metadata", "labels"):
        if key in selector("") and value != selector(instance.metadata.name)[key]:
            yield forbidden(f"spec.podTemplate.metadata.labels[{key}]", "pods are found by this label; leave it out")
    for name in _set_in_pod(spec.pod_template):
        yield forbidden("spec.podTemplate.spec.containers", f"{name} is set by the operator; leave it out")
    if list(_items_at(spec.service_template, "spec", "selector")):
        yield forbidden("spec.serviceTemplate.spec.selector", "the Service finds its pod by this; leave it out")


def _set_in_pod(template: JsonObject | None) -> Iterator[str]:
    for key, containers in _items_at(template, "spec"):
        for item in containers if key == "containers" and isinstance(containers, list) else ():
            if isinstance(item, dict) and item.get("name") == CONTAINER:
                given = [one.get("name") for one in item.get("env") or () if isinstance(one, dict)]
                yield from (str(name) for name in given if name in RESERVED_VARIABLES)


def _items_at(template: JsonObject | None, *path: str) -> Iterator[tuple[str, Any]]:
    node = value_at(template, *path)
    yield from (node.items() if isinstance(node, dict) else ())


def _ignored_settings(spec: Spec) -> Iterator[Finding]:
    if spec.ui_config_disabled not in (None, spec.stated_config_disabled):
        yield forbidden("spec.uiConfigDisabled", "contradicts ui.configDisabled, which is the same setting; remove one")
    if spec.stated_config_disabled is False and is_version_2(spec.image):
        for name in SETTINGS_BLOCKS:
            if getattr(spec, name) is not None:
                yield f"spec.{Spec.model_fields[name].alias}: the server reads it only while ui.configDisabled is true"
    if spec.route is not None and spec.route.enabled and not spec.route.parent_refs:
        yield "spec.route.parentRefs: the route receives no traffic without a Gateway"


def _untyped_fields(spec: JsonObject) -> Iterator[Finding]:
    """Check the object form of fields that may also be strings. The CRD cannot, and a typo could widen trust."""
    for path, model in (("trustedProxies", TrustedProxies), ("geoip.dbUrl", Sensitive)):
        value = value_at(spec, *path.split("."))
        if not isinstance(value, dict):
            continue
        known = [model.alias_of(name) for name in model.model_fields]
        for key in sorted(value.keys() - known):
            yield forbidden(f"spec.{path}.{key}", f"unknown field; use {' or '.join(known)}")
        for error in check(_structural(model), value, None).errors:
            yield forbidden(f"spec.{path}", error.detail)
    proxies = spec.get("trustedProxies")
    if isinstance(proxies, dict) and proxies.get("cidrs") and not proxies.get("enabled"):
        yield "spec.trustedProxies.cidrs: has no effect unless enabled is true"


@cache
def _structural(model: type[Model]) -> Structural:
    return Structural.compile(schema_of(model))


def _changed(instance: PocketIDInstance, review: Review) -> Iterator[Finding]:
    """Reject changes to immutable volume fields, and warn about edits that strand users or data."""
    if review.old is None:
        return
    try:
        before = Spec.model_validate(review.old["spec"])
    except ValidationError:
        return  # this update repairs an unparseable stored object
    spec = instance.spec
    old = with_image(instance.model_copy(update={"spec": before}), written_image(before))
    if is_version_2(old.spec.image) and series_of_image(spec.image)[:1] == (3,):
        yield "spec.image: version 3 migrates the data irreversibly, so the change is held back until it is forced"
    yield from hold_warnings(old, instance)
    yield from map(str, host_edits(old, instance))
    yield from _volume_changed(spec.volume, before.volume)
    if before.encryption_key is not None and spec.encryption_key != before.encryption_key:
        yield (
            "spec.encryptionKey: the data is encrypted with the previous key, which the server keeps using; the"
            " status explains how to change it"
        )


def _volume_changed(desired: Persistence, before: Persistence) -> Iterator[FieldError]:
    if not (desired.enabled and before.enabled) or desired.existing_claim or before.existing_claim:
        return
    fixed = (
        ("storageClass", desired.storage_class, before.storage_class),
        ("accessModes", desired.access_modes, before.access_modes),
    )
    for name, now, then in fixed:
        if now != then:
            shown = list(now) if isinstance(now, tuple) else now
            detail = "cannot change once the volume exists; use your own claim in existingClaim"
            yield invalid(f"spec.persistence.{name}", shown, detail)
    try:
        shrinks = parse_quantity(str(desired.size)) < parse_quantity(str(before.size))
    except ValueError:
        return
    if shrinks:
        yield invalid("spec.persistence.size", desired.size, f"a volume of {before.size} cannot shrink")
