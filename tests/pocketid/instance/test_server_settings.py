"""Instance fields reach the server with the meaning that pocket-id-operator gives them, or are rejected."""

from pathlib import Path

import pytest
from tests.keystone import folders
from tests.pocketid.admission import admit, complete

from moorage.pocketid import offline
from moorage.pocketid.instance.admission import ADMISSION
from moorage.pocketid.instance.workload import pods
from moorage.pocketid.types.instance import KIND

from .harness import SPEC
from .rendering import children, parsed

SERVER_VARIABLES = set((Path(__file__).parents[1] / "data" / "server-variables.txt").read_text().splitlines()[1:])
LIBRARY_VARIABLES = {"TZ", "OTEL_EXPORTER_PROMETHEUS_HOST", "OTEL_EXPORTER_PROMETHEUS_PORT"}
NEW = {"image": "pocket-id:v2.19.3"}
V3 = {"image": "pocket-id:v3.6.0"}
MAIL = {"smtp": {"host": "mail.example.org", "from": "id@example.org"}}
CLAIMS = '[{"key": "team", "value": "red"}]'
VERIFIED = {**NEW, "emailNotifications": {"verificationMode": "required"}}
NO_VOLUME = {"persistence": {"enabled": False}, "databaseUrl": {"value": "postgres://db.test/id"}}
SOURCES = [
    {"configMapKeyRef": {"name": "settings", "key": "k", "optional": True}},
    {"fieldRef": {"fieldPath": "metadata.annotations['k']"}},
    {"resourceFieldRef": {"resource": "limits.cpu", "divisor": 1}},
    {"fileKeyRef": {"volumeName": "v", "path": "env", "key": "K", "optional": False}},
]


def stored(spec):
    head = {"apiVersion": KIND.resource.api_version, "kind": KIND.kind, "metadata": {"name": "main", "namespace": "id"}}
    return complete(ADMISSION, {**head, "spec": {**SPEC, **spec}})


def rejected(spec):
    return [error.path for error in admit(ADMISSION, stored(spec))[1]]


def rendered(kind, spec):
    assert rejected(spec) == []
    result = offline.children(stored(spec), (), "", None)
    assert result.why == ""
    (child,) = (item for item in result.children if item["kind"] == kind)
    return child


def env(**values):
    return {"env": [{"name": name, "value": value} for name, value in values.items()]}


@pytest.mark.parametrize(
    ("tag", "warned"),
    [
        *((tag, True) for tag in (":v2.13.0", ":v4.0.0", ":v1", ":v4", ":v3-distroless", ":v4@sha256:0a")),
        *((tag, True) for tag in ("", ":latest", ":latest-debian", ":next", ":latest@sha256:0a")),
        *((tag, False) for tag in (":v2.14.0", ":v2", ":v2-distroless", ":20261130", ":v3", ":v3.6.0@sha256:0a")),
    ],
)
def test_an_unsupported_version_is_a_warning_at_admission(tag, warned):
    warnings = admit(ADMISSION, stored({"image": f"registry.test:5000/pocket-id{tag}"}))[2]
    assert any(warning.startswith("spec.image:") for warning in warnings) == warned


@pytest.mark.parametrize(
    ("spec", "path", "warned"),
    [
        ({"webauthn": {"residentKey": "required"}}, "spec.webauthn[residentKey]", True),
        ({"webauthn": {"USER_VERIFICATION": "required"}}, "spec.webauthn", False),
        (VERIFIED, "spec.emailNotifications.verificationMode", True),
        ({**VERIFIED, **env(SMTP_HOST="mail.test")}, "spec.emailNotifications.verificationMode", False),
        *(
            (
                {**VERIFIED, **env(SMTP_HOST="mail.test"), "userManagement": users},
                "spec.emailNotifications.verificationMode",
                True,
            )
            for users in ({"emailsVerified": True}, {"requireUserEmail": False})
        ),
        (NO_VOLUME, "spec.persistence.enabled", True),
        ({**NO_VOLUME, "fileBackend": "database"}, "spec.persistence.enabled", False),
    ],
)
def test_a_doubtful_setting_is_a_warning(spec, path, warned):
    _, errors, warnings = admit(ADMISSION, stored(spec))
    assert not errors
    assert any(warning.startswith(path) for warning in warnings) == warned


def test_the_startup_probe_can_be_replaced():
    probe = {"tcpSocket": {"port": 1411}}
    pod = rendered("Deployment", {"startupProbe": probe})["spec"]["template"]["spec"]
    assert pod["containers"][0]["startupProbe"] == probe


def test_the_server_reads_every_rendered_variable():
    """Version 3 is also given the names of version 2, of which its upgrade tool reads some."""
    spec = folders.plain(folders.CASES / "pocketid-instance" / "render" / "everything" / "given.yaml")["spec"]
    (workload,) = (item for item in children(parsed(spec)) if item["kind"] == "StatefulSet")
    variables = pods.server_env(workload["spec"]["template"])
    assert variables.keys() - SERVER_VARIABLES - LIBRARY_VARIABLES == {"POD_IP"}
    assert {name for name in variables if name.startswith("TLS_")} == {"TLS_CERT_FILE", "TLS_KEY_FILE"}


@pytest.mark.parametrize(
    ("spec", "name", "value"),
    [
        ({"trustedProxies": {"enabled": True}}, "TRUST_PROXY", "true"),
        ({"trustedProxies": {"enabled": False, "cidrs": ["192.0.2.0/24"]}}, "TRUST_PROXY", "false"),
        ({"trustedProxies": {"enabled": True, "cidrs": ["192.0.2.0/24", "::1"]}}, "TRUST_PROXY", "192.0.2.0/24,::1"),
        ({"trustedProxies": "192.0.2.1, 10.0.0.1/8"}, "TRUST_PROXY", "192.0.2.1, 10.0.0.1/8"),
        ({"webauthn": {"allowSyncedPasskeys": False}}, "WEBAUTHN_ALLOW_SYNCED_PASSKEYS", "false"),
        ({"webauthn": {"authenticatorAttachment": "platform"}}, "WEBAUTHN_AUTHENTICATOR_ATTACHMENT", "platform"),
        ({"localIPv6Ranges": ["fd00::/8", "fe80::/10"]}, "LOCAL_IPV6_RANGES", "fd00::/8,fe80::/10"),
        ({"localIPv6Ranges": "fd00::/8,fe80::/10"}, "LOCAL_IPV6_RANGES", "fd00::/8,fe80::/10"),
        *(
            ({"userManagement": {"signupDefaultCustomClaims": claims}}, "SIGNUP_DEFAULT_CUSTOM_CLAIMS", CLAIMS)
            for claims in (CLAIMS, [{"key": "team", "value": "red"}])
        ),
        ({"uiConfigDisabled": False, "ui": {"appName": "a"}}, "UI_CONFIG_DISABLED", "false"),
        (V3, "SESSION_DURATION", "60"),
        (V3, "GEOLITE_DB_PATH", "/app/data/GeoLite2-City.mmdb"),
        ({**V3, **MAIL}, "SMTP_ENABLED", "true"),
        ({**V3, **env(SMTP_HOST="mail", SMTP_FROM="id@example.org")}, "SMTP_ENABLED", "true"),
        (
            {**V3, **MAIL, "emailNotifications": {"oneTimeAccessAsUnauthenticated": True}},
            "EMAIL_LOGIN_CODES",
            "enabled",
        ),
        ({**V3, **env(AUTO_CREATE_OIDC_CLIENT_SECRET="false")}, "AUTO_CREATE_CLIENT_SECRET", "false"),
        (
            {**V3, **env(DB_CONNECTION_STRING="file:data/pocket-id.db?_txlock=a")},
            "DB_CONNECTION_STRING",
            "data?_txlock=a",
        ),
        ({**V3, "ui": {"accentColor": "#fff"}}, "APPEARANCE", '{"primary": "#fff"}'),
        ({"tracing": {}}, "OTEL_TRACES_EXPORTER", "otlp"),
        ({"tracing": {"endpoint": "http://c:4318/"}}, "OTEL_EXPORTER_OTLP_ENDPOINT", "http://c:4318/"),
        ({"tracing": {"endpoint": "http://c/v1/traces"}}, "OTEL_EXPORTER_OTLP_TRACES_ENDPOINT", "http://c/v1/traces"),
        ({"geoip": {"dbUrl": {"value": "https://example.org/db"}}}, "GEOLITE_DB_URL", pods.REFERENCE),
        (
            {"s3": {"bucket": "b", "accessKeyId": {"value": "i"}, "secretAccessKey": {"value": "k"}}},
            "S3_ACCESS_KEY_ID",
            pods.REFERENCE,
        ),
    ],
)
def test_a_field_sets_its_variable(spec, name, value):
    assert pods.server_env(rendered("Deployment", spec)["spec"]["template"])[name] == value


def test_email_modes_take_priority_over_flags():
    modes = {"loginNotificationMode": "disabled", "verificationMode": "required"}
    spec = {**NEW, "emailNotifications": {"loginNotification": True, "verification": True, **modes}}

    variables = pods.server_env(rendered("Deployment", spec)["spec"]["template"])

    assert variables["EMAIL_LOGIN_NOTIFICATION_MODE"] == "disabled"
    assert variables["EMAIL_VERIFICATION"] == "required"


def test_outbound_hosts_are_joined_with_commas():
    features = ("clientLogo", "clientMetadata", "ldapPicture", "scim", "backchannelLogout", "federatedJwks")
    hosts = {feature: ["private", "*.example.org", "fd00::/8"] for feature in features}

    variables = pods.server_env(rendered("Deployment", {**NEW, "outboundAllowedHosts": hosts})["spec"]["template"])

    found = [variables[name] for name in SERVER_VARIABLES if name.startswith("OUTBOUND_") and name in variables]
    assert found == ["private,*.example.org,fd00::/8"] * len(features)


@pytest.mark.parametrize("source", SOURCES, ids=lambda source: next(iter(source)))
def test_the_pod_reads_sources_other_than_secrets(source):
    value = {"valueFrom": source}
    workload = rendered("Deployment", {"encryptionKey": value, "databaseUrl": value, "geoip": {"dbUrl": value}})
    variables = pods.server_container(workload["spec"]["template"])["env"]
    names = {item["name"] for item in variables if item.get("valueFrom") == source}
    assert names == {"ENCRYPTION_KEY", "DB_CONNECTION_STRING", "GEOLITE_DB_URL"}


def test_a_cache_may_have_its_own_claim():
    children = offline.children(stored({**V3, "persistence": {"cache": {"enabled": True}}}), (), "", None).children

    assert "main-cache" in [item["metadata"]["name"] for item in children]
    assert {"name": "cache", "persistentVolumeClaim": {"claimName": "main-cache"}} in children[-1]["spec"]["template"][
        "spec"
    ]["volumes"]


def test_the_route_serves_the_previous_address_too():
    spec = {**V3, "previousAppUrl": "https://old.example.org", "route": {"enabled": True}}
    assert rendered("HTTPRoute", spec)["spec"]["hostnames"] == ["id.example.org", "old.example.org"]


@pytest.mark.parametrize("path", ["builtInAPI", "francis", "podDisruptionBudget", "ui.assets.favicon.url"])
def test_an_unsupported_field_is_refused_with_its_reason(path):
    assert "Moorage" in ADMISSION.why_unsupported(f"spec.{path}")


def test_a_volume_size_may_be_a_number():
    claim = rendered("PersistentVolumeClaim", {"persistence": {"size": 2**30}})
    assert claim["spec"]["resources"]["requests"]["storage"] == "1073741824"


def test_a_service_template_may_be_a_service_spec():
    ports = [{"name": "http", "port": 80}, {"name": "extra", "port": 8080}]
    service = rendered("Service", {"serviceTemplate": {"type": "NodePort", "selector": {"a": "b"}, "ports": ports}})
    assert (service["spec"]["type"], "type" in service, "a" in service["spec"]["selector"]) == (
        "NodePort",
        False,
        False,
    )
    assert [(port["name"], port["port"]) for port in service["spec"]["ports"]] == [("http", 1411), ("extra", 8080)]


def test_a_route_template_may_be_a_route_spec():
    rule = {"matches": [{"path": {"value": "/healthz"}}]}
    template = {"rules": [rule], "parentRefs": [{"name": "other"}]}
    spec = rendered("HTTPRoute", {"route": {"enabled": True, "parentRefs": [{"name": "g"}], "template": template}})[
        "spec"
    ]
    assert spec["rules"] == [{"backendRefs": [{"name": "main", "port": 1411}]}, rule]
    assert spec["parentRefs"] == [{"name": "g"}]


@pytest.mark.parametrize(
    ("spec", "path"),
    [
        ({"ui": {"appName": "x" * 31}}, "spec.ui.appName"),
        ({"ui": {"homePageUrl": ""}}, "spec.ui.homePageUrl"),
        ({"smtp": {"host": "mail", "from": "Login <id@example.org>"}}, "spec.smtp.from"),
        ({"webauthn": {"userVerification": "discouraged"}}, "spec.webauthn[userVerification]"),
        ({"webauthn": {"allowSyncedPasskeys": "yes"}}, "spec.webauthn[allowSyncedPasskeys]"),
        ({"trustedProxies": "not-a-network"}, "spec.trustedProxies"),
        ({"trustedProxies": {"enabled": True, "cidrs": ["10.0.0.0/33"]}}, "spec.trustedProxies"),
        ({"trustedProxies": {"enabled": True, "cidr": ["10.0.0.0/8"]}}, "spec.trustedProxies.cidr"),
        ({"trustedProxies": True}, "spec.trustedProxies"),
        ({"geoip": {"dbUrl": {}}}, "spec.geoip.dbUrl"),
        ({"internalAppUrl": "https://id.example.org/auth"}, "spec.internalAppUrl"),
        ({"internalAppUrl": "https://id.example.org/"}, "spec.internalAppUrl"),
        ({"localIPv6Ranges": "fd00::/8,10.0.0.0/8"}, "spec.localIPv6Ranges"),
        ({"cimdUrlAllowlist": ["example.org/*"]}, "spec.cimdUrlAllowlist"),
        ({"userManagement": {"signupDefaultCustomClaims": "{}"}}, "spec.userManagement.signupDefaultCustomClaims"),
        ({**NEW, "outboundAllowedHosts": {"scim": ["https://scim.test"]}}, "spec.outboundAllowedHosts.scim"),
        ({**NEW, "outboundAllowedHosts": {"scim": ["private", "10.0.0.0/33"]}}, "spec.outboundAllowedHosts.scim"),
        ({**NEW, "outboundAllowedHosts": {"scim": ["*"]}}, "spec.outboundAllowedHosts.scim"),
        ({**NEW, "outboundAllowedHosts": {"scim": []}}, "spec.outboundAllowedHosts.scim"),
        ({"outboundAllowedHosts": {"scim": ["none"]}}, "spec.outboundAllowedHosts.scim"),
        ({"emailNotifications": {"verificationMode": "required"}}, "spec.emailNotifications.verificationMode"),
        ({"emailNotifications": {"loginNotificationMode": "always"}}, "spec.emailNotifications.loginNotificationMode"),
        ({"deviceLoginEnabled": False}, "spec.deviceLoginEnabled"),
        ({"image": "pocket-id:v2", "webauthn": {"attestation": "l1"}}, "spec.webauthn[attestation]"),
        ({"image": "pocket-id:v3.5.0", "previousAppUrl": "https://old.example.org"}, "spec.previousAppUrl"),
        ({**V3, "previousAppUrl": "https://id.example.org"}, "spec.previousAppUrl"),
        ({**V3, "webauthn": {"attestation": "required"}}, "spec.webauthn[attestation]"),
        ({**V3, "emailNotifications": {"loginCodes": "optIn"}}, "spec.smtp"),
        ({**V3, **env(SMTP_HOST="mail")}, "spec.smtp"),
        (
            {**VERIFIED, **V3, **MAIL, "userManagement": {"emailsVerified": True}},
            "spec.emailNotifications.verificationMode",
        ),
        ({**V3, "ui": {"sessionDuration": 525601}}, "spec.ui.sessionDuration"),
        ({"uiConfigDisabled": True, "ui": {"configDisabled": False}}, "spec.uiConfigDisabled"),
        ({"localIPv6Ranges": {"a": "b"}}, "spec.localIPv6Ranges"),
        ({"replicas": 2}, "spec.replicas"),
        ({"updateStrategy": "RollingUpdate"}, "spec.updateStrategy"),
        ({"serviceTemplate": {"ports": 80}}, "spec.serviceTemplate"),
        (env(LOG_JSON="yes"), "spec.env[0].value"),
        (env(TLS_CERT="pem"), "spec.env"),
        (
            {"podTemplate": {"spec": {"containers": [{"name": "pocket-id", **env(SMTP_TLS="ssl")}]}}},
            "spec.podTemplate.spec.containers",
        ),
    ],
)
def test_a_setting_that_cannot_work_is_rejected(spec, path):
    assert rejected(spec) == [path]


@pytest.mark.parametrize(
    "spec",
    [
        {"ui": {"appName": "x" * 31, "configDisabled": False}},
        {"ui": {"appName": "x" * 31}, **env(APP_NAME="Short")},
        {"ui": {"appName": "$" * 30}},
        {"replicas": 1, "updateStrategy": "Recreate"},
        {**V3, "uiConfigDisabled": False, "emailNotifications": {"loginCodes": "optIn"}},
        {"appUrl": "https://id.example.org/", "trustedProxies": ""},
        {"tls": {"secretRef": {"name": "tls"}}, **env(TLS_CERT="pem", TLS_KEY="pem")},
        env(TRUST_PROXY="$(POD_IP)", LOG_JSON="1"),
    ],
)
def test_a_setting_that_the_server_tolerates_is_admitted(spec):
    assert rejected(spec) == []
