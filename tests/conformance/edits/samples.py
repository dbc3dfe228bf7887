"""Valid manifests that together fill every list, map and block of every kind.

No controller reads them, so nothing connects to their hosts.
"""

import json

OWN_NAME = "$name"
"""Stands for the name of the manifest."""
NAME = {"name": "a"}
KEY = {"name": "a", "key": "k"}
LABELS = {"team": "a"}
SELECTOR = {"matchLabels": LABELS, "matchExpressions": [{"key": "tier", "operator": "In", "values": ["a"]}]}
IMAGE = {"repository": "moorage/keystone", "tag": "30.0.0"}
RESOURCES = {"requests": {"memory": "1Gi"}, "limits": {"memory": "8Gi"}}
NODES = {"nodeSelectorTerms": [{"matchExpressions": [{"key": "zone", "operator": "Exists"}]}]}
PODS = {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "zone"}]}
JOBS = {
    "resources": RESOURCES,
    "nodeSelector": LABELS,
    "tolerations": [{"key": "a", "operator": "Exists"}],
    "affinity": {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": NODES},
        "podAffinity": PODS,
        "podAntiAffinity": PODS,
    },
}
DATABASE = {"host": "db.example.test", "database": "service", "secretRef": NAME}
MANAGED_DATABASE = {"clusterRef": NAME, "database": "service", "secretRef": NAME}
OPENSTACK = {
    "database": DATABASE | {"tls": {"mode": "verify-full", "caBundleSecretRef": NAME, "clientCertSecretRef": NAME}},
    "cache": {"servers": ["cache.example.test:11211"]},
    "jobs": JOBS,
    "gateway": {"parentRef": NAME, "hostname": "api.example.test", "annotations": LABELS},
    "networkPolicy": {
        "ingress": [{"namespaceSelector": {"matchLabels": LABELS}, "podSelector": {"matchLabels": LABELS}}],
        "additionalEgress": [{"ports": [{"port": 443}]}],
    },
    "podDisruptionBudget": {"maxUnavailable": 1},
    "logging": {"perLoggerLevels": {"sqlalchemy": "INFO"}},
    "policyOverrides": {"rules": {"admin_required": "role:admin"}, "configMapRef": NAME},
    "extraConfig": {"cors": {"max_age": "60"}},
    "secretStoreRef": NAME,
    "targetClusterRef": NAME,
}
SCALED = {
    "database": MANAGED_DATABASE,
    "cache": {"clusterRef": NAME},
    "autoscaling": {
        "maxReplicas": 5,
        "targetCPUUtilization": 80,
        "behavior": {"scaleDown": {"stabilizationWindowSeconds": 60}},
    },
}
QUOTAS = {"volume": {"gigabytes": 500}, "compute": {"cores": 64}, "network": {"floatingip": 2}}
PROJECT_POLICY = {
    "allowedRoles": ["auditor"],
    "allowedParents": [{"name": "a", "domainName": "a"}],
    "quotaClasses": {"small": {"default": True, "allowedProjects": ["a"], "quotas": QUOTAS, "volumeTypes": ["a"]}},
}
BOOTSTRAP = {"adminPasswordSecretRef": NAME}
RBD = {"pool": "a", "user": "a", "monitors": ["mon.example.test"], "networks": ["192.0.2.0/24"], "keySecretRef": NAME}
NFS = {"server": "nfs.example.test", "path": "/volumes"}
DOMAIN = {"name": "corp"}
CLAIMS = [{"key": "team", "value": "a"}]
ROLLING = {"type": "RollingUpdate", "rollingUpdate": {"maxSurge": 1}}
RECREATE = {"type": "Recreate"}


def _deployment(strategy, **labels):
    pods = {f"app.kubernetes.io/{name}": value for name, value in (labels | {"instance": OWN_NAME}).items()}
    spread = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "ScheduleAnyway"}
    return JOBS | {
        "strategy": strategy,
        "topologySpreadConstraints": [spread | {"labelSelector": {"matchLabels": pods}}],
        "imagePullSecrets": [NAME],
        "verticalAutoscaling": {"updateMode": "Off", "minAllowed": {"cpu": "1"}, "maxAllowed": {"cpu": "2"}},
    }


def _one_at_a_time(minimal, fields):
    """Add each field to a spec of its own, because the time of a request grows with the size of the object."""
    return (minimal | {name: value} for name, value in fields.items())


def _keystones():
    minimal = {"image": IMAGE, "database": DATABASE, "cache": OPENSTACK["cache"], "bootstrap": BOOTSTRAP}
    yield from _one_at_a_time(
        minimal,
        OPENSTACK
        | {
            "deployment": _deployment(ROLLING, name="keystone"),
            "fernet": {"maxActiveKeys": 5},
            "credentialKeys": {"maxActiveKeys": 5},
            "federation": {
                "proxyImage": IMAGE,
                "proxyResources": RESOURCES,
                "trustedDashboards": ["https://horizon.example.test/auth/websso/"],
            },
            "projects": PROJECT_POLICY,
            "uwsgi": {"processes": 1},
            "plugins": [{"name": "a", "configSection": "plugin", "config": {"a": "b"}}],
            "middleware": [{"name": "a", "filterFactory": "a.b:factory", "config": {"a": "b"}}],
            "passwordRotation": {"passwordLength": 40},
            "trustFlush": {"args": ["--date", "01-01-2027"]},
        },
    )
    yield minimal | SCALED
    yield minimal | {
        "database": {"embedded": {"storageSize": "2Gi"}},
        "cache": {"backend": "dogpile.cache.memory"},
        "deployment": {"replicas": 1},
    }


def _cinders():
    minimal = {
        "openStackRelease": "2026.2",
        "image": {"repository": "moorage/cinder", "tag": "29.0.0"},
        "database": DATABASE,
        "messaging": {"clusterRef": NAME},
        "keystoneEndpoint": "https://keystone.example.test/v3",
        "serviceUser": {"secretRef": NAME},
    }
    yield from _one_at_a_time(
        minimal,
        OPENSTACK
        | {
            "messaging": {"hosts": ["mq.example.test"], "secretRef": NAME, "tls": {"caBundleSecretRef": NAME}},
            "bootstrap": BOOTSTRAP,
            "keyManager": {"barbican": {"endpoint": "https://barbican.example.test"}},
            "delegation": {"publicEndpoint": "https://delegation.example.test", "caBundleSecretRef": NAME},
            "internalTenant": {"projectID": "a" * 32, "userID": "a" * 32},
            "api": {"deployment": _deployment(ROLLING, name="cinder", component="api"), "uwsgi": {"processes": 1}},
            "scheduler": {"deployment": _deployment(RECREATE, name="cinder", component="scheduler")},
            "volume": {
                "deployment": _deployment(RECREATE, name="cinder", component="volume"),
                "sidecarResources": RESOURCES,
                "imageConversion": {"sizeGiB": 200, "storageClassName": "local"},
                "migrateTo": ["NFS", "RBD"],
            },
            "backup": {
                "enabled": True,
                "ceph": RBD,
                "deployment": _deployment(RECREATE, name="cinder", component="backup"),
            },
            "dbPurge": {"retentionDays": 7},
            "disabledPatches": ["free-clone-sources"],
        },
    )
    yield minimal | SCALED | {"volume": {"migrateTo": ["RBD"]}}


def _identity_backends():
    common = {"keystoneRef": NAME, "domain": DOMAIN}
    yield common | {
        "type": "LDAP",
        "ldap": {
            "url": "ldaps://ldap.example.test",
            "bindCredentialsSecretRef": NAME,
            "suffix": "dc=test",
            "users": {"treeDN": "ou=people,dc=test"},
            "groups": {"treeDN": "ou=groups,dc=test"},
            "tls": {"caBundleSecretRef": NAME},
            "pool": {"size": 5},
        },
        "extraOptions": {"page_size": "100"},
    }

    issuer = "https://idp.example.test"
    bearer = {"enabled": True, "audiences": ["a"], "clientIDs": ["a"]}
    oidc = {"issuer": issuer, "clientID": "a", "clientSecretRef": NAME}
    endpoints = {name: f"{issuer}/{name}" for name in ("authorizationEndpoint", "tokenEndpoint", "jwksURI")}
    local = [
        {"user": {"name": "{0}", "domain": DOMAIN}},
        {"group": {"name": "staff", "domain": DOMAIN}},
        {"projects": [{"name": "a", "domain": DOMAIN, "roles": [{"name": "member"}]}], "domain": DOMAIN},
    ]
    conditions = ("anyOneOf", "notAnyOf", "blacklist", "whitelist")
    remote = [{"type": "HTTP_OIDC_SUB"}, *({"type": "HTTP_OIDC_GROUPS", name: [name]} for name in conditions)]
    assignments = [{"role": "member", "project": NAME}]
    extra_assignments = [{"role": "reader", "project": NAME}]
    yield common | {
        "type": "OIDC",
        "oidc": oidc | {"endpoints": endpoints, "caBundleSecretRef": NAME, "scopes": ["openid"], "oauth2JWT": bearer},
        "mappings": [{"local": local, "remote": remote}],
        "mappingSchemaVersion": "2.0",
        "groups": [{"name": "staff", "roleAssignments": assignments, "extraRoleAssignments": extra_assignments}],
    }
    yield common | {"type": "OIDC", "oidc": oidc | {"oauth2Introspection": bearer}}

    saml = {
        "idpEntityID": issuer,
        "idpMetadata": {"url": f"{issuer}/metadata", "caBundleSecretRef": NAME},
        "sp": {"certificateSecretRef": NAME},
        "forwardAttributes": ["mail"],
        "attributeAliases": {"uid": "urn:oid:0.9.2342.19200300.100.1.1"},
    }
    yield common | {"type": "SAML", "saml": saml}
    yield common | {"type": "SAML", "saml": {"idpEntityID": issuer, "idpMetadata": {"secretRef": NAME}}}


def _external_keystones():
    common = {"authURL": "https://keystone.example.test/v3"}
    yield common | {"adminCredential": {"applicationCredentialSecretRef": NAME}}
    yield common | {
        "adminCredential": {"passwordSecretRef": NAME},
        "caBundleSecretRef": NAME,
        "authMethods": ["password", "token"],
        "projects": PROJECT_POLICY,
    }


def _keystone_projects():
    yield {
        "keystoneRef": NAME,
        "domainName": "university",
        "groups": [{"backendRef": NAME, "name": "optics", "roles": ["member", "reader"]}],
        "users": [{"name": "a", "domainName": "Default", "roles": ["member", "reader"], "expiresAt": "never"}],
        "tags": ["physics", "gpu"],
        "quotas": QUOTAS,
        "volumeTypes": ["nvme", "archive"],
    }


def _cinder_backends():
    yield {"cinderRef": NAME, "type": "RBD", "rbd": RBD, "imageVolumeCache": {"maxCount": 5}}
    yield {"cinderRef": NAME, "type": "NFS", "nfs": NFS, "extraOptions": {"nfs_mount_attempts": "5"}}
    types = [{"name": "standard", "default": True, "private": False, "extraSpecs": {"multiattach": "<is> True"}}]
    yield {"cinderRef": NAME, "type": "NFS", "nfs": NFS, "volumeTypes": types}


def _backup_backends():
    yield {"cinderRef": NAME, "type": "RBD", "rbd": RBD}
    yield {"cinderRef": NAME, "type": "NFS", "nfs": NFS, "extraOptions": {"backup_enable_progress_timer": "false"}}


def _delegatable_services():
    yield {
        "credentialsSecretRef": NAME,
        "name": "heat",
        "spiffeIDs": ["spiffe://cloud.example/service/heat"],
        "serviceTypes": ["orchestration"],
        "maxRoles": ["member", "reader"],
        "tokenRateLimit": {"burst": 5},
    }


def _instance_with_secrets_from(source):
    value = {"valueFrom": source}
    return {
        "encryptionKey": value,
        "databaseUrl": value,
        "s3": {"bucket": "a", "accessKeyID": value, "secretAccessKey": value},
        "smtp": {"host": "mail.example.test", "from": "a@example.test", "password": value},
        "ldap": {"url": "ldaps://ldap.example.test", "bindDN": "cn=a", "bindPassword": value, "base": "dc=test"},
        "geoip": {"maxmindLicenseKey": value, "dbUrl": value},
        "auditLogStream": {"url": value, "key": value},
    }


def _instances():
    yield {
        "external": {"url": "https://id.example.test", "apiKeySecretRef": KEY},
        "allowedNamespaces": ["team", "other"],
        "adminNamespaces": ["team"],
        "OIDCClientRotation": {"minSpacing": "1h"},
    }
    credentials = {"clientID": {"valueFrom": KEY}, "clientSecretRef": KEY}
    yield {"external": {"url": "https://id.example.test", "clientCredentials": credentials}}

    generated = {"encryptionKey": {"generate": True}}
    for source in (
        {"secretKeyRef": KEY},
        {"configMapKeyRef": KEY},
        {"fieldRef": {"fieldPath": "metadata.name"}},
        {"resourceFieldRef": {"resource": "limits.cpu"}},
        {"fileKeyRef": {"volumeName": "a", "path": "a", "key": "k"}},
    ):
        yield _instance_with_secrets_from(source)
        yield generated | {
            "s3": {"bucket": "a", "accessKeyId": {"valueFrom": source}, "secretAccessKey": {"value": "a"}}
        }

    probe = {"httpGet": {"path": "/healthz", "port": 1411}}
    security = {"seccompProfile": {"type": "RuntimeDefault"}}
    features = (
        "clientLogo",
        "clientMetadata",
        "ldapPicture",
        "scim",
        "backchannelLogout",
        "federatedJwks",
        "applicationImage",
    )
    assets = (
        "logoLight",
        "logoDark",
        "emailLogo",
        "squareLogo",
        "favicon",
        "font",
        "backgroundImage",
        "defaultProfilePicture",
    )
    ldap = _instance_with_secrets_from({"secretKeyRef": KEY})["ldap"]
    yield generated | {"ldap": ldap | {"attributeMapping": {"userEmail": "mail"}}}
    yield from _one_at_a_time(
        generated,
        {
            "env": [{"name": "A", "value": "a"}],
            "persistence": {
                "accessModes": ["ReadWriteOnce"],
                "cache": {"accessModes": ["ReadWriteOnce"]},
                "extraVolumeMounts": [{"name": "a", "mountPath": "/a"}],
            },
            "resources": RESOURCES,
            "podSecurityContext": security,
            "containerSecurityContext": security,
            "labels": LABELS,
            "annotations": LABELS,
            "podTemplate": {"spec": {"securityContext": {"fsGroup": 1000}}},
            "serviceTemplate": {"metadata": {"labels": LABELS}},
            "startupProbe": probe,
            "readinessProbe": probe,
            "livenessProbe": probe,
            "metrics": {"enabled": True},
            "route": {
                "enabled": True,
                "parentRefs": [NAME],
                "hostnames": ["id.example.test"],
                "labels": LABELS,
                "annotations": LABELS,
                "template": {"metadata": {"labels": LABELS}},
            },
            "tls": {"secretRef": NAME},
            "emailNotifications": {"loginNotification": True},
            "ldap": ldap | {"attributes": {"userEmail": "mail"}},
            "logging": {"json": True},
            "tracing": {"endpoint": "https://traces.example.test"},
            "ui": {
                "appName": "a",
                "appearance": {"layout": "classic"},
                "assets": {name: {"filePath": "/a"} for name in assets},
            },
            "enabledFeatures": ["ldap"],
            "userManagement": {"signupDefaultUserGroupIds": ["a"]},
            "webauthn": {"userVerification": "required"},
            "outboundAllowedHosts": {feature: ["a.example.test"] for feature in features},
            "trustedProxies": {"enabled": True, "cidrs": ["192.0.2.0/24"]},
            "cimdUrlAllowlist": ["https://app.example.test/*"],
        },
    )


def _clients():
    keys = [
        {"value": {"kty": "OKP", "crv": "Ed25519", "kid": "a", "x": "A" * 43}},
        {"valueFrom": {"configMapKeyRef": KEY}},
        {"valueFrom": {"secretKeyRef": KEY}},
    ]
    yield {
        "instanceSelector": SELECTOR,
        "callbackUrls": ["https://app.example.test/callback"],
        "logoutCallbackUrls": ["https://app.example.test/logout"],
        "logo": {"nameOverride": "a"},
        "federatedIdentities": [{"issuer": "https://ci.example.test", "publicKeys": keys}],
        "allowedUserGroups": [NAME],
        "apiAccess": [{"apiRef": NAME, "delegatedPermissions": ["read"], "clientPermissions": ["read"]}],
        "secret": {"keys": {"clientID": "id"}, "additionalLabels": LABELS, "additionalAnnotations": LABELS},
        "scim": {"endpoint": "https://app.example.test/scim", "tokenSecretRef": KEY},
        "clientSecretRotation": {"enabled": True, "window": {"opens": "0 1 * * *", "closesAfter": "1h"}},
    }
    yield {"clientSecretRef": KEY}


def _users():
    value = {"valueFrom": {"secretKeyRef": KEY}}
    yield dict.fromkeys(("username", "firstName", "lastName", "email", "displayName"), value) | {
        "userInfoSecretRef": NAME,
        "customClaims": CLAIMS,
        "apiKeys": [{"name": "deploy", "scopes": ["account:read"], "secretRef": KEY}],
        "instanceSelector": SELECTOR,
    }


def _groups():
    yield {
        "customClaims": CLAIMS,
        "users": {"userRefs": [NAME], "usernames": ["ada"], "userIDs": ["a"]},
        "allowedOIDCClients": [NAME],
        "instanceSelector": SELECTOR,
    }


def _apis():
    yield {
        "resource": "https://orders.example.test",
        "permissions": [{"key": "read", "name": "Read"}],
        "tokenExchange": {"clientRef": NAME},
        "allowedNamespaces": ["team"],
        "instanceSelector": SELECTOR,
    }


_SPECS = {
    "Keystone": _keystones,
    "KeystoneIdentityBackend": _identity_backends,
    "ExternalKeystone": _external_keystones,
    "KeystoneProject": _keystone_projects,
    "Cinder": _cinders,
    "CinderBackend": _cinder_backends,
    "CinderBackupBackend": _backup_backends,
    "DelegatableService": _delegatable_services,
    "PocketIDInstance": _instances,
    "PocketIDOIDCClient": _clients,
    "PocketIDUser": _users,
    "PocketIDUserGroup": _groups,
    "PocketIDAPI": _apis,
}


def samples(kind):
    """Return the manifests of a kind, each with a name of its own."""
    found = []
    for number, spec in enumerate(_SPECS[kind.kind]()):
        name = f"sample-{number}"
        named = json.loads(json.dumps(spec).replace(OWN_NAME, name))
        found.append(
            {"apiVersion": kind.resource.api_version, "kind": kind.kind, "metadata": {"name": name}, "spec": named}
        )
    return found
