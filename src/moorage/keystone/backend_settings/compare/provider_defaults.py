"""Find the omitted settings of an OIDC or SAML backend whose defaults differ from what is in effect.

A provider's users cannot be sampled, so such an edit is held until the manifest states a value, unless it only
shortens a limit. The record of the settings in effect states every protection that applies. A protection that the
record lacks is therefore not in effect.
"""

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from moorage.core.edits import Edit
from moorage.keystone.backend_settings.federation import user_ids
from moorage.keystone.types.backend import Spec
from moorage.keystone.types.federation import LONGEST_SECONDS, NO_AGE_LIMIT, SESSION_SECONDS
from moorage.openstack.types import SecretRef
from moorage.schema.model import Model

_EFFECTS: Final = {
    "max_token_age_seconds": "this decides how old a bearer token may be, and the check needs Apache's mod_lua",
    "session_seconds": "this decides how long a browser logs in without the provider",
    "empty_user_id": "users whose ID claim is empty could no longer log in to the accounts that they have",
    "value_delimiter": "a claim that is one string of joined values would be dropped",
}


class Setting(NamedTuple):
    """A field with a default.

    Args:
        block: the model that has the field, and `parents` the attribute names that lead to it from the spec.
        unrecorded: the value in effect if the record lacks the field.
        matters: whether the value makes a difference with the spec's rules.
    """

    block: Model
    parents: tuple[str, ...]
    name: str
    path: str
    default: int | str
    unrecorded: int | str
    matters: bool = True

    @property
    def value(self) -> Any:
        """The stated value, or None."""
        return getattr(self.block, self.name)

    @property
    def protects_by_default(self) -> bool:
        """Whether the field is omitted, and its default differs from the value of a record that lacks it."""
        return self.value is None and self.default != self.unrecorded

    def default_shortens(self, value: int | str) -> bool:
        """Whether the default is a shorter limit than this one, which only makes users log in sooner.

        A token age of 0 is no limit. The default then turns on a check that may refuse every token.
        """
        return isinstance(value, int) and isinstance(self.default, int) and value > self.default


def _settings(spec: Spec) -> dict[str, Setting]:
    block = spec.oidc or spec.saml
    if block is None:
        return {}

    kind = "oidc" if spec.oidc else "saml"
    has_empty_ids = user_ids.may_be_empty(spec)

    def own(name: str, default: int | str, unrecorded: int | str, *, matters: bool = True) -> Setting:
        return Setting(block, (kind,), name, f"spec.{kind}.{block.alias_of(name)}", default, unrecorded, matters)

    found = [
        own("session_seconds", SESSION_SECONDS, SESSION_SECONDS if spec.oidc else LONGEST_SECONDS),
        own("empty_user_id", "Refuse", "Allow", matters=has_empty_ids),
        own("value_delimiter", "none", "none"),
    ]
    if (oidc := spec.oidc) and oidc.bearer:
        parents = (kind, "oauth2_introspection" if oidc.introspects else "oauth2_jwt")
        path = f"spec.oidc.{oidc.bearer_field}.maxTokenAgeSeconds"
        found.append(Setting(oidc.bearer, parents, "max_token_age_seconds", path, oidc.default_token_age, NO_AGE_LIMIT))

    return {setting.name: setting for setting in found}


def to_record(spec: Spec) -> Spec:
    """Return the spec with the defaults stated that a record must not leave out."""
    for setting in _settings(spec).values():
        if setting.protects_by_default:
            spec = _with_value(spec, setting, setting.default)
    return spec


def from_record(recorded: Spec, declared: Spec) -> Spec:
    """Return a spec that has the effect of the recorded one. It omits each default that `declared` omits."""
    stated = {name for name, setting in _settings(declared).items() if setting.value is not None}

    spec = recorded
    for name, setting in _settings(recorded).items():
        if setting.protects_by_default and setting.matters:
            spec = _with_value(spec, setting, setting.unrecorded)
        elif setting.value == setting.default and name not in stated:
            spec = _with_value(spec, setting, None)
    return spec


def _with_value(spec: Spec, setting: Setting, value: object) -> Spec:
    def updated(model: Any, name: str, *below: str) -> Any:
        return model.model_copy(update={name: updated(getattr(model, name), *below) if below else value})

    result: Spec = updated(spec, *setting.parents, setting.name)
    return result


def omitted_settings(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield an edit for each value of `old` that `new` would replace by saying nothing."""
    yield from (_edit(setting, value) for setting, value in _omitted_values(old, new))
    yield from omitted_authorities(old, new)


def acceptable_omissions(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield the omitted settings that need no consent: a limit that gets shorter, and a CA, whose loss is tested."""
    yield from (
        _edit(setting, value) for setting, value in _omitted_values(old, new) if setting.default_shortens(value)
    )
    yield from omitted_authorities(old, new)


def _omitted_values(old: Spec, new: Spec) -> Iterator[tuple[Setting, int | str]]:
    before = _settings(old)
    for name, setting in _settings(new).items():
        value = before[name].value if name in before else None
        if setting.matters and setting.value is None and value is not None and value != setting.default:
            yield setting, value


def _edit(setting: Setting, value: int | str) -> Edit:
    field = setting.block.alias_of(setting.name)
    kept = f'"{value}"' if value == ";" else value
    fix = f"write `{field}: {setting.default}` to accept that, or `{field}: {kept}` to keep the value in effect"
    return Edit(setting.path, str(value), f"the default, {setting.default}", f"{_EFFECTS[setting.name]}; {fix}")


def omitted_authorities(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield an edit if the provider's CA is no longer named."""
    before, after = _ca_reference(old), _ca_reference(new)
    if before and not after and _metadata_url(old) == _metadata_url(new):
        path = "spec.oidc" if new.oidc else "spec.saml.idpMetadata"
        effect = (
            "only public CAs would be trusted, so the provider must pass a test with them."
            f" If it still has a private CA, restore `caBundleSecretRef: {{name: {before.name}}}`"
        )
        yield Edit(f"{path}.caBundleSecretRef", before.name, "", effect)


def _ca_reference(spec: Spec) -> SecretRef | None:
    if spec.oidc:
        return spec.oidc.ca_bundle_secret_ref
    return spec.saml.idp_metadata.ca_bundle_secret_ref if spec.saml and spec.saml.idp_metadata.url else None


def _metadata_url(spec: Spec) -> str | None:
    """Return the only address that a SAML provider's CA is for. Another address may well have a public CA."""
    return spec.saml.idp_metadata.url if spec.saml else None
