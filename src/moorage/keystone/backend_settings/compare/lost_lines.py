"""Find the lines whose loss removes a protection, admits more users or renames them.

Such an edit is held back, because a bad merge looks the same. Stating the default instead is consent.
"""

from collections.abc import Iterator
from typing import Final

from moorage.core.edits import Edit
from moorage.keystone.backend_settings.federation.claim_names import bare_name
from moorage.keystone.backend_settings.mappings.omissions import Comparison, compare_rules
from moorage.keystone.backend_settings.mappings.warnings import missing_attributes
from moorage.keystone.types.backend import KeystoneIdentityBackend, Spec
from moorage.keystone.types.federation import DEFAULT_SCOPES
from moorage.schema.review import Remark

from .lost_qualifiers import restore_qualifiers
from .provider_defaults import omitted_settings

_STANDARD_CLAIMS: Final = {
    "profile": ("preferred_username", "name", "given_name", "family_name", "nickname"),
    "email": ("email_verified",),
}
"""The claims that OpenID Connect ties to a scope of another name, and that rules commonly read."""


def lost_lines(old: KeystoneIdentityBackend, new: KeystoneIdentityBackend) -> Iterator[Edit]:
    yield from _lost_ownership(old, new.spec)
    yield from omitted_settings(old.spec, new.spec)
    yield from _lost_scopes(old.spec, new.spec)
    yield from _lost_attributes(old.spec, new.spec)
    yield from restore_qualifiers(old.spec, new.spec).edits
    yield from (omission.edit for omission in compared_rules(old, new).omissions)


def compared_rules(old: KeystoneIdentityBackend, new: KeystoneIdentityBackend) -> Comparison:
    accepted = old.status.accepted
    return compare_rules(old.spec.mappings or (), new.spec, (accepted and accepted.replaced_conditions) or ())


def _lost_ownership(old: KeystoneIdentityBackend, new: Spec) -> Iterator[Edit]:
    """Yield the loss of `roleOwnership: All`, unless the status shows that it never took effect."""
    was_pending = old.status.accepted is not None and not old.status.owns_roles
    if old.spec.role_ownership == "All" and new.role_ownership is None and not was_pending:
        effect = "roles that others assign are no longer revoked. If you mean that, write roleOwnership: Assigned"
        yield Edit("spec.roleOwnership", "All", "", effect)


def _lost_scopes(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield the scopes that nothing replaces although a rule still reads one of their claims, such as groups."""
    if old.oidc is None or new.oidc is None:
        return

    is_stated = new.oidc.scopes != DEFAULT_SCOPES and any(scope not in old.oidc.scopes for scope in new.oidc.scopes)
    lost = ", ".join(scope for scope in _removed_scopes(old, new) if _is_read(scope, new))
    if lost and not is_stated:
        effect = "the provider may stop sending these claims, and users then stop matching the rules that read them"
        yield Edit("spec.oidc.scopes", f"requesting {lost}", "", effect)


def scope_warnings(old: Spec, new: Spec) -> Iterator[str]:
    """Warn about removed scopes, which the test before rollout cannot judge, because it logs nobody in.

    A missing claim matches no rule, so this only removes access. It is a remark unless a rule is known to need them.
    """
    if scopes := _removed_scopes(old, new):
        text = (
            f"spec.oidc.scopes: no longer has {', '.join(scopes)}: users stop matching the rules that read its claims"
        )
        yield text if any(_is_read(scope, new) for scope in scopes) else Remark(text)


def _removed_scopes(old: Spec, new: Spec) -> list[str]:
    return sorted(set(old.oidc.scopes).difference(new.oidc.scopes)) if old.oidc and new.oidc else []


def _is_read(scope: str, spec: Spec) -> bool:
    claims = {bare_name(remote.type).lower() for rule in spec.mappings or () for remote in rule.remote}
    return not claims.isdisjoint((scope, *_STANDARD_CLAIMS.get(scope, ())))


def _lost_attributes(old: Spec, new: Spec) -> Iterator[Edit]:
    """Yield the SAML attributes that the proxy would stop forwarding although a rule still reads them."""
    if old.saml is None:
        return

    forwarded = {name.upper() for name in old.saml.forwarded}
    if names := ", ".join(sorted(missing_attributes(new) & forwarded)):
        effect = "the rules that read these attributes stop matching. If you mean that, remove those rules"
        yield Edit("spec.saml.forwardAttributes", f"forwarding {names}", "", effect)
