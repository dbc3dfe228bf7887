"""The inputs of a kolla-ansible cloud with a directory and a provider, on a host that runs no Keystone."""

import json
from pathlib import Path
from typing import Any

from tests.export.deployments import write

ISSUER = "https://127.0.0.1:1"
DOMAIN_FILE = "config/keystone/domains/keystone.corp.conf"
DOMAIN = """\
[identity]
driver = ldap

[ldap]
url = ldap://127.0.0.1:1
user = cn=reader,dc=test
password = {{ corp_password }}
suffix = dc=test
user_tree_dn = ou=people,dc=test
"""
VAULT = "$ANSIBLE_VAULT;1.1;AES256\n3031\n"
RULES = [{"remote": [{"type": "OIDC-sub"}], "local": [{"user": {"name": "{0}"}}]}]
PROVIDER = {"name": "acme", "protocol": "openid", "identifier": ISSUER, "metadata_folder": "{{ node_config }}/oidc"}
GLOBALS = {
    "keystone_identity_providers": [PROVIDER],
    "keystone_identity_mappings": [{"name": "acme", "file": "{{ node_config }}/rules.json"}],
}
OVERRIDE = {"keystone_identity_providers": "{{ moorage_identity_providers + other_identity_providers | default([]) }}"}
DOCUMENT = {"issuer": ISSUER, **{k: f"{ISSUER}/{k}" for k in ("authorization_endpoint", "token_endpoint", "jwks_uri")}}


def kolla_folder(parent: Path, changes: dict[str, Any] | None = None) -> Path:
    files = {
        "globals.yml": GLOBALS,
        "passwords.yml": {"corp_password": "bind-secret", "acme_secret": 'client"secret'},
        DOMAIN_FILE: DOMAIN,
        "rules.json": json.dumps(RULES),
        "oidc/127.0.0.1%3A1.provider": json.dumps(DOCUMENT),
        "oidc/127.0.0.1%3A1.client": '{"client_id": "keystone", "client_secret": {{ acme_secret | to_json }}}',
    }
    write(parent / "kolla", files | (changes or {}))
    return parent / "kolla"
