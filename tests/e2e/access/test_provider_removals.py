"""An edit that removes access from an identity provider's users takes effect, whatever else in it is held back."""

import time

import pytest
from tests.e2e.federation.federated_keystone import protected

from .providers import OIDC, SAML
from .removals import ROLE, Cause, Removal, Removals, mistyped_project, together
from .sites import Operator, StateWithApache25, StateWithApache30
from .sources import backend_manifest

pytestmark = [pytest.mark.e2e, pytest.mark.acceptance, pytest.mark.timeout(900)]

ROLES = {
    "developer": "member", "contractor": "member", "intern": "member", "tester": "member",
    "auditor": "reader", "operator": "member", "guest": None,
}  # fmt: skip
GROUPS = {"developers": "member", "auditors": "reader", "operators": "member"}
INTERN = {"intern": ["developer"]}

VALUE = Removal("value", {"developer, contractor": "developer"}, ("contractor",))
SWAP = Removal("swap", {"developer, contractor": "developer, guest"}, ("contractor",), newcomers=("guest",))
EXCLUSION = Removal("exclusion", {"[blocked]": "[blocked, intern]"}, ("intern",))


class Rules:
    """The same mapping for either protocol, with its removals and mistakes. Every rule names the user."""

    def __init__(self, domain, subject, name, groups):
        def rule(values, group, user="*user", exclusion=""):
            return f"""\
    - remote:
        - type: {subject}
        - type: {name}
        - {{type: {groups}, anyOneOf: [{values}]}}
{exclusion}\
      local:
        - user: {user}
        - group: {{name: {group}, domain: {{name: {domain}}}}}
"""

        first = rule(
            "developer, contractor",
            "developers",
            user='&user {id: "{0}", name: "{1}"}',
            exclusion=f"        - {{type: {groups}, notAnyOf: [blocked]}}\n",
        )
        testers = rule("tester", "developers")
        self.text = f"  mappings:\n{first}{testers}{rule('auditor', 'auditors')}{rule('operator', 'operators')}"

        self.removals = (EXCLUSION, Removal("rule", {testers: ""}, ("tester",)), ROLE)
        """Each of these can share an edit with VALUE or with SWAP."""
        self.causes = (
            Cause("new-ids", {'id: "{0}"': 'id: "{1}"'}),
            Cause("new-provider-name", {"  mappings:\n": "    identityProviderName: other\n  mappings:\n"}),
            Cause("missing-group", {"group: {name: operators,": "group: {name: operatorss,"}, holds_rules=False),
            mistyped_project("operators", "member"),
        )


def secret_causes(name, key):
    return (
        Cause("wrong-secret", secrets={name: {key: "mistyped"}}, holds_rules=False),
        Cause("mistyped-secret-name", {f"{{name: {name}}}": f"{{name: {name}s}}"}, holds_rules=False),
        Cause("deleted-secret", secrets={name: None}, holds_rules=False),
    )


class WideOIDC(OIDC):
    """Two people log in only with bearer tokens: one through a second client, and one with an old token."""

    rules = Rules("acme", "HTTP_OIDC_SUB", "HTTP_OIDC_PREFERRED_USERNAME", "HTTP_OIDC_GROUPS")
    bearers = {"script": ("second", 0), "sleeper": ("first", 3000), "colleague": ("first", 0)}
    roles = ROLES | dict.fromkeys(bearers, "member")
    further_groups = INTERN | {person: ["developer"] for person in bearers}
    settings = """\
  type: OIDC
  oidc:
    issuer: $issuer
    clientID: keystone
    clientSecretRef: {name: client}
    caBundleSecretRef: {name: ca}
    scopes: [openid, profile, groups]
    oauth2JWT: {enabled: true, audiences: [first, second], maxTokenAgeSeconds: 3600}
"""
    manifest = backend_manifest("acme", settings + rules.text, **GROUPS)

    removals = (
        *rules.removals,
        Removal("audience", {"[first, second]": "[first]"}, ("script",)),
        Removal("age", {"maxTokenAgeSeconds: 3600": "maxTokenAgeSeconds: 300"}, ("sleeper",)),
    )
    causes = (
        Cause("mistyped-issuer", {"$issuer": "$issuer_typo"}),
        Cause("mistyped-client", {"clientID: keystone": "clientID: keystonee"}),
        *secret_causes("client", "clientSecret"),
        *rules.causes,
    )

    def log_in(self, person):
        if person not in self.bearers:
            return super().log_in(person)

        audience, age = self.bearers[person]
        now = int(time.time())
        claims = {"iss": self.provider.issuer, "sub": f"id-of-{person}", "aud": audience, "iat": now - age}
        token = self.provider.sign(claims | {"exp": now + 600} | self.claims_of(person))

        path = protected(self.name).removeprefix("/v3")
        return self.site.request("POST", path, {"Authorization": f"Bearer {token}"}).headers.get("X-Subject-Token")


class WideSAML(SAML):
    rules = Rules("corp", "HTTP_MELLON_SUBJECT", "HTTP_MELLON_USERNAME", "HTTP_MELLON_GROUPS")
    roles = ROLES
    further_groups = INTERN
    manifest = backend_manifest("corp", SAML.settings + rules.text, **GROUPS)

    removals = rules.removals
    causes = (
        Cause("mistyped-entity", {"$entity": "$entity_typo"}),
        *secret_causes("metadata", "idp-metadata.xml"),
        *rules.causes,
    )


class TestOperatorWithOIDC(Removals):
    site_class, source_class = Operator, WideOIDC
    removals = (together(SWAP, *WideOIDC.removals),)
    causes = WideOIDC.causes


class TestOperatorWithSAML(Removals):
    site_class, source_class = Operator, WideSAML
    removals = (together(SWAP, *WideSAML.removals),)
    causes = WideSAML.causes


class TestState30WithOIDC(Removals):
    site_class, source_class = StateWithApache30, WideOIDC
    removals = (together(VALUE, *WideOIDC.removals), SWAP)
    causes = WideOIDC.causes


class TestState25WithSAML(Removals):
    site_class, source_class = StateWithApache25, WideSAML
    removals = (together(VALUE, *WideSAML.removals), SWAP)
    causes = WideSAML.causes
