"""A directory to import, and the manifests that the audit writes."""

import yaml

LDAP = {"url": "ldap://ldap.example.org", "user": "cn=reader,dc=example,dc=org", "suffix": "dc=example,dc=org"}


def specs(folder):
    return {
        file.stem: [*yaml.safe_load_all(file.read_text())][-1]["spec"]
        for file in folder.glob("*.yaml")
        if "secrets" not in file.name
    }
