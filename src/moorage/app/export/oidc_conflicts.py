"""Compare the deployment's mod_auth_openidc settings with the exported ones. Messages never show a secret."""

from collections.abc import Iterator
from pathlib import PurePath

from moorage.keystone.delivery.apache import token_age
from moorage.keystone.export import Identity, OidcLogin
from moorage.keystone.external.web_server import APACHE_FILE, METADATA_DIRECTORY, SECRETS_FILE
from moorage.keystone.importing.oidc import audience_warning
from moorage.keystone.importing.oidc_settings import DEFAULTS, INTROSPECTION, JWKS, OidcConfig, ProviderSettings
from moorage.runtime.manifests.files import Note

from .current import files, oidc_metadata
from .current.deployment import Deployment, Source
from .model import Conflict, Step
from .reasons import Reason


def find(identity: Identity, current: Deployment) -> Iterator[Conflict | Note | Step]:
    if not identity.has_oidc or not current.oidc:
        return

    yield from _replaced_providers(identity, current)

    exported = _exported(identity)
    for login in identity.oidc_logins:
        before = current.oidc_config.settings(login.oidc.issuer, login.provider)
        after = exported.settings(login.oidc.issuer, login.provider)
        if before and after:
            yield from changed_settings(login, before, after, current)
            yield from _stricter_defaults(login, before, current)
            yield from _new_age_limit(login, before, current)


def moved_providers(identity: Identity, current: Deployment) -> set[str]:
    """Return the declared providers whose current settings can be compared."""
    return {login.provider for login in identity.oidc_logins if current.oidc_config.find(login.oidc.issuer)}


def is_fully_declared(identity: Identity, current: Deployment) -> bool:
    """Whether Apache's files show its providers, and each of them has a backend."""
    config = current.oidc_config
    declared = {config.find(login.oidc.issuer) for login in identity.oidc_logins}
    return bool(config.issuers) and declared.issuperset(config.issuers)


def _replaced_providers(identity: Identity, current: Deployment) -> Iterator[Conflict]:
    compared = set()
    if is_fully_declared(identity, current):
        yield from _dropped_login_paths(identity, current)
        compared |= {source.label for source in current.apache}
        compared |= {place for place, issuer in current.oidc_issuers.items() if current.oidc_config.find(issuer)}

    for place in current.oidc:
        if place not in compared:
            yield Conflict(
                Reason.OIDC_REPLACED,
                place,
                "Apache has one OIDC configuration for each virtual host, so this provider's logins would fail or"
                " Apache would not start; declare each provider as a backend, and remove these settings. To compare"
                " them, give --current the rendered Apache file and any OIDCMetadataDir",
            )


def _dropped_login_paths(identity: Identity, current: Deployment) -> Iterator[Conflict]:
    declared = {(login.provider, login.oidc.protocol_id) for login in identity.oidc_logins}
    for (provider, protocol), file in current.oidc_config.protected_logins.items():
        if (provider, protocol) not in declared:
            why = (
                f"no backend serves identity_providers/{provider}/protocols/{protocol}, so its logins would fail;"
                " check spec.oidc.identityProviderName and protocolID"
            )
            yield Conflict(Reason.OIDC_REPLACED, file, why)


def _exported(identity: Identity) -> OidcConfig:
    """Read the export as if it were installed."""
    installed = Deployment()
    metadata = []
    for file in identity.federation.files.values() if identity.federation else ():
        source = Source(file.path, PurePath(file.path), file.content.decode(errors="replace"))
        if file.path in (APACHE_FILE, SECRETS_FILE):
            files.add_apache(installed, source)
        elif source.path.parent.name == METADATA_DIRECTORY:
            metadata.append(source)

    oidc_metadata.add(installed, metadata)
    return installed.oidc_config


def changed_settings(
    login: OidcLogin, before: ProviderSettings, after: ProviderSettings, current: Deployment
) -> Iterator[Conflict]:
    fix = "declare it in spec.oidc if that has a field for it, or keep your Apache configuration"
    for name in before.differences(after, login.rules):
        if name == "OIDCPKCEMethod" and before.get(name) == login.oidc.pkce_method:  # "none" is exported as unset
            continue

        if name in DEFAULTS:
            change = f"changes {name} from {before.get(name)!r} to {after.get(name)!r}"
        else:
            change = f"{'changes' if after.get(name) else 'drops'} {name}"
        why = f"the export {change} for the provider {login.provider}; {fix}"
        yield Conflict(Reason.OIDC_SETTING_CHANGED, _place(current, name), why)

    for rule in sorted(before.requirements - after.requirements):
        why = (
            f"the export drops `Require {rule}`, so the provider {login.provider} may admit more users;"
            " add the restriction to spec.mappings before you accept this"
        )
        yield Conflict(Reason.LOGIN_RESTRICTION_DROPPED, _place(current, "Require", rule), why)


def _stricter_defaults(login: OidcLogin, before: ProviderSettings, current: Deployment) -> Iterator[Note | Step]:
    oidc = login.oidc
    if before.accepts_any_audience and oidc.bearer:
        warning = audience_warning(", ".join(oidc.audiences), oidc.bearer_field)
        yield Note(current.oidc[0], f"provider {login.provider}: {warning}")
        yield Step(f"Check a bearer token of {login.provider} first. {warning}.")

    if before.get("OIDCSessionMaxDuration") != str(oidc.session_lifetime):
        change = f"OIDCSessionMaxDuration becomes {oidc.session_lifetime}; to change that, set spec.oidc.sessionSeconds"
        yield Note(current.oidc[0], f"provider {login.provider}: {change}")


def _new_age_limit(login: OidcLogin, before: ProviderSettings, current: Deployment) -> Iterator[Conflict]:
    """Report a limit on the age of tokens that the manifest does not state, because scripts may reuse tokens."""
    oidc = login.oidc
    is_default = oidc.bearer is not None and oidc.bearer.max_token_age_seconds is None
    accepts_tokens = before.get(JWKS) or before.get(INTROSPECTION)

    if is_default and accepts_tokens and not current.oidc_config.runs_script(token_age.SCRIPT_FILE):
        why = (
            f"the export refuses old bearer tokens of the provider {login.provider}; in spec.oidc.{oidc.bearer_field},"
            f" write `maxTokenAgeSeconds: {oidc.default_token_age}` to accept that, or 0 for no limit"
        )
        yield Conflict(Reason.OIDC_SETTING_CHANGED, current.oidc[0], why)


def _place(current: Deployment, name: str, value: str | None = None) -> str:
    found = (item for item in current.oidc_config.directives if item.name == name and value in (None, item.value))
    return next((item.file for item in found), current.oidc[0])
