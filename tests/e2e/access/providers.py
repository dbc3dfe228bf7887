"""Working OIDC and SAML backends, with their providers and people."""

import asyncio
import ssl
from contextlib import contextmanager

import requests
from tests.e2e.federation.browser import Browser
from tests.e2e.federation.existing import PAIR
from tests.e2e.federation.federated_keystone import DASHBOARD, REDIRECT, websso
from tests.real.providers.oidc_provider import SECRET, oidc_provider
from tests.real.providers.simplesamlphp import simplesamlphp

from .sources import backend_manifest


class Provider:
    """Each person is in the provider's group of the same name, and in those that `further_groups` lists."""

    further_groups = {}

    def __init__(self, site, provider):
        self.site = site
        self.provider = provider

    def groups_of(self, person):
        return [person, *self.further_groups.get(person, ())]

    def log_in(self, person):
        browser = Browser(ssl.create_default_context(cadata=self.site.authority.pem.decode()))
        link = websso(self.site.base, self.name, DASHBOARD)
        return asyncio.run(self.provider.sign_in(browser, link, f"id-of-{person}")).token


class OIDC(Provider):
    name = "acme"
    roles = {"developer": "member", "guest": "", "blocked": None}
    settings = """\
  type: OIDC
  oidc:
    issuer: $issuer
    clientID: keystone
    clientSecretRef: {name: client}
    caBundleSecretRef: {name: ca}
    scopes:
      - openid
      - profile
      - groups
"""
    manifest = backend_manifest(
        "acme",
        settings
        + """\
  mappings:
    - remote:
        - type: HTTP_OIDC_SUB
        - type: HTTP_OIDC_PREFERRED_USERNAME
        - type: HTTP_OIDC_GROUPS
          notAnyOf: [blocked]
      local:
        - user:
            id: "{0}"
            name: "{1}"
    - remote:
        - type: HTTP_OIDC_GROUPS
          anyOneOf: [developer]
      local:
        - group:
            name: developers
            domain: {name: acme}
""",
        developers="member",
    )

    def __init__(self, site, provider):
        super().__init__(site, provider)
        self.variables = {"issuer": provider.issuer, "issuer_typo": f"{provider.issuer}/typo"}
        self.secrets = {"client": {"clientSecret": SECRET}, "ca": {"ca.crt": site.authority.pem.decode()}}

        for person in self.roles:
            self.put(person)

    @classmethod
    @contextmanager
    def serve(cls, site):
        with oidc_provider(site.folder / "provider", site.authority, site.base + REDIRECT) as provider:
            yield cls(site, provider)

    def claims_of(self, person):
        return {"preferred_username": person, "groups": self.groups_of(person)}

    def put(self, person, groups=None):
        self.provider.people.put(f"id-of-{person}", self.claims_of(person) | ({"groups": groups} if groups else {}))


class SAML(Provider):
    """A subclass sets `roles` and `manifest`, which starts with `settings`."""

    name = "corp"
    settings = """\
  type: SAML
  saml:
    idpEntityID: $entity
    idpMetadata:
      secretRef: {name: metadata}
    sp:
      certificateSecretRef: {name: sp}
    attributeAliases:
      subject: urn:oid:2.5.4.3
      username: urn:oid:0.9.2342.19200300.100.1.1
      groups: urn:oid:1.3.6.1.4.1.5923.1.5.1.1
"""

    def __init__(self, site, provider):
        super().__init__(site, provider)
        metadata = requests.get(provider.metadata_url, verify=site.ca_file, timeout=60).text
        pair = {name: (PAIR / name).read_text() for name in ("tls.crt", "tls.key")}
        self.variables = {"entity": provider.entity_id, "entity_typo": f"{provider.entity_id}/typo"}
        self.secrets = {"metadata": {"idp-metadata.xml": metadata}, "sp": pair}

        for person in self.roles:
            self.put(person)

    def put(self, person, groups=None):
        attributes = {"cn": [f"id-of-{person}"], "uid": [person], "isMemberOf": groups or self.groups_of(person)}
        self.provider.people.put(f"id-of-{person}", attributes)

    @classmethod
    @contextmanager
    def serve(cls, site):
        with simplesamlphp(site.folder / "provider", site.authority) as provider:
            yield cls(site, provider)

    def log_in(self, person):
        if not self.provider.is_registered:
            self.provider.register(self.site.sp_metadata())
        return super().log_in(person)
