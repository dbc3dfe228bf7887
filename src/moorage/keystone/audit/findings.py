"""The kinds of finding. Their IDs are stable, because scripts filter on them."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final, NamedTuple

from moorage.keystone.backend.federation import reusable_names
from moorage.openstack.audit.findings import Kind, Repair

_OFFBOARD: Final = "If the user has left, run `moorage keystone offboard USER --domain DOMAIN`"
_WITHOUT_RULE: Final = (
    "No current rule grants the role, so an earlier rule or an administrator did. Run the command, and grant the role"
    f" through a group if it is still needed. {_OFFBOARD}"
)

KINDS: Final[Mapping[str, Kind]] = {
    "keystone-vulnerable": Kind("dangerous", "Upgrade Keystone, unless your vendor has added the fix to this version"),
    "admin-token-enabled": Kind("dangerous", "Remove [DEFAULT] admin_token, and restart Keystone"),
    "insecure-debug-enabled": Kind("dangerous", "Set [DEFAULT] insecure_debug to false, and restart Keystone"),
    "endpoint-without-tls": Kind("dangerous", "Serve Keystone over https, and update the catalog and clouds.yaml"),
    "ldap-disabled-users-log-in": Kind(
        "dangerous", "Upgrade Keystone, or exclude those users with user_filter instead"
    ),
    "admin-rule-regex-unanchored": Kind("dangerous", "Remove regex from the entry, or write ^...$ and escape each dot"),
    "rule-accepts-forged-headers": Kind(
        "dangerous",
        "Disable the identity provider now. Then pass claims as variables, and rewrite the rule with names such as"
        " OIDC-sub or MELLON_NAME_ID",
    ),
    "rule-names-any-user": Kind(
        "dangerous",
        "Map to ephemeral users or to a domain of the provider's own, or list the allowed names in any_one_of",
    ),
    "rule-grants-admin": Kind(
        "dangerous",
        "Limit the rule with any_one_of, list the allowed groups and roles in whitelist, or grant a lesser role."
        " Earlier users keep the role, so then audit again, and run the commands under federated-admin-without-rule"
        " and federated-user-has-admin. A group's role lasts for authorization_ttl, unless the group loses it",
    ),
    "federated-admin-without-rule": Kind("dangerous", _WITHOUT_RULE),
    "rule-regex-exponential": Kind("dangerous", "Avoid nested repetition: write ^a+$ instead of ^(a+)+$"),
    "provider-accepts-any-issuer": Kind(
        "dangerous", "Run `openstack identity provider set --remote-id ISSUER PROVIDER`"
    ),
    "domain-config-unreadable": Kind(
        "dangerous", "Correct the option in its file or with PATCH /v3/domains/ID/config before Keystone restarts"
    ),
    "ldap-password-in-value": Kind("dangerous", "Write %% for each percent sign, and change the bind password"),
    "ldap-without-tls": Kind("dangerous", "Use ldaps:// URLs, or set use_tls to true"),
    "ldap-certificate-unverified": Kind("dangerous", "Set tls_req_cert to demand, and name the CA in tls_cacertfile"),
    "admin-trust-never-expires": Kind(
        "dangerous", "Replace it with a trust that expires or has fewer roles, then run `openstack trust delete ID`"
    ),
    "unrestricted-credential-never-expires": Kind(
        "dangerous", "Have its owner replace it with a restricted application credential that expires"
    ),
    "rule-group-missing": Kind("broken", "Create the group, or correct the rule"),
    "rule-role-missing": Kind("broken", "Create the role, or correct the rule"),
    "rule-domain-missing": Kind("broken", "Create the domain, or correct the rule"),
    "rule-placeholder-without-value": Kind(
        "broken", "Add a remote entry for the claim. Entries with any_one_of or not_any_of give no value"
    ),
    "rule-incomplete": Kind("broken", "Name the domain in the rule's local entry"),
    "rule-regex-invalid": Kind("broken", "Correct the expression, or remove regex from the entry"),
    "protocol-mapping-missing": Kind(
        "broken", "Create the mapping, or run `openstack federation protocol set` with another one"
    ),
    "protocol-method-missing": Kind(
        "broken", "Append the protocol to [auth] methods in keystone.conf, and restart Keystone"
    ),
    "provider-without-protocol": Kind(
        "broken", "Run `openstack federation protocol create`, or disable the identity provider"
    ),
    "inherited-role-blocks-login": Kind("broken", "Run the command, and grant the role through a group"),
    "ldap-reference-unresolved": Kind("broken", "Write $$ for each dollar sign, or write the value out"),
    "ldap-tls-unusable": Kind("broken", "Use either ldaps:// or use_tls, and name the CA in tls_cacertfile"),
    "ldap-lookup-fails": Kind(
        "broken", "Check the server, its certificate and the bind password. Keystone's log has the cause"
    ),
    "ldap-server-silent": Kind("broken", "Repair the server, or remove it from url"),
    "ldap-enabled-flag-wrong": Kind("broken", "Correct the options in their file or with PATCH /v3/domains/ID/config"),
    "ldap-disabled-users-may-log-in": Kind(
        "verify", "Pass --keystone-version, or check that a disabled user cannot log in"
    ),
    "keystone-setting-suspect": Kind("verify", "Remove the option, unless the cloud needs this value"),
    "rule-regex-unanchored": Kind("verify", "Remove regex from the entry, or write ^...$ and escape each dot"),
    "rule-suspect": Kind("verify", "Correct the rule, unless it is meant that way"),
    "ldap-setting-suspect": Kind("verify", "Check the option against the directory"),
    "rule-claim-unrestricted": Kind(
        "verify", "List the allowed values in whitelist, unless only the cloud's administrators control the claim"
    ),
    "rule-identifies-by-name": Kind("verify", f"In the rule, {reusable_names.FIX}"),
    "federated-user-has-admin": Kind(
        "verify", f"Run the command unless the user should still be an administrator. {_OFFBOARD}"
    ),
    "federated-role-without-rule": Kind("verify", _WITHOUT_RULE),
    "federated-credential-on-direct-role": Kind(
        "verify", f"Grant the roles through mapped groups instead, whose memberships expire. {_OFFBOARD}"
    ),
    "rule-roles-permanent": Kind(
        "verify",
        "Grant the roles through groups, or use mapping schema 3.0 (Keystone 29 or later). For users who no longer"
        " match, run `openstack role remove --user USER --project PROJECT ROLE`",
    ),
    "unused-rule-faulty": Kind(
        "verify",
        "Correct the mapping before a provider or [oauth2] uses it, or delete it if it is also listed as stale",
    ),
    "rule-trusts-headers": Kind(
        "verify",
        "Use names such as OIDC-sub or MELLON_NAME_ID, unless a proxy strips these headers at every address, as"
        " Moorage's sidecar does. --check-headers tests one address",
    ),
    "domain-driver-unknown": Kind("verify", "Check that the driver is installed on every Keystone host, or correct it"),
    "mapping-unused": Kind("stale", "Run `openstack mapping delete ID`, unless [oauth2] in keystone.conf names it"),
    "assignment-actor-missing": Kind(
        "stale",
        "Check that the directory's filters are right. Then remove each assignment with DELETE on the link that"
        " GET /v3/role_assignments shows",
    ),
    "header-check-leftover": Kind("stale", "Run the audit with --check-headers, which deletes it"),
}


class Finding(NamedTuple):
    """`id` is a key of KINDS."""

    id: str
    object: str
    message: str

    @property
    def severity(self) -> str:
        return KINDS[self.id].severity

    @property
    def repair(self) -> Repair:
        return Repair(KINDS[self.id].fix)
