"""The address and Secret fields of the kinds that have no site in the drill."""


def _exempt(kind, why, paths):
    return {(kind, f"spec.{path}"): why for path in paths.split()}


ROWS = ()
EXEMPT = {
    **_exempt(
        "DelegatableService",
        "only the operator uses it; tests/delegation/controller judges the verdict by a real redemption",
        "credentialsSecretRef",
    ),
    **_exempt(
        "PocketIDInstance",
        "no pod gets it; tests/pocketid/test_health.py covers the verdict on the fake server",
        "external.url external.apiUrl external.apiKeySecretRef external.clientCredentials.clientSecretRef",
    ),
    **_exempt("PocketIDInstance", "a changed key is never applied", "encryptionKey"),
    **_exempt(
        "PocketIDInstance",
        "configures the server itself, not a connection",
        "metrics.port outboundAllowedHosts allowInsecureCallbackUrls previousAppUrl",
    ),
    **_exempt(
        "PocketIDInstance",
        "is not tried before a rollout, and the tests have no real Pocket-ID that could judge a trial",
        """appUrl internalAppUrl route.hostnames tls.secretRef databaseUrl s3.endpoint s3.accessKeyID s3.accessKeyId
        s3.secretAccessKey smtp.host smtp.port smtp.password ldap.url ldap.bindPassword tracing.endpoint ui.homePageUrl
        geoip.maxmindLicenseKey geoip.dbUrl auditLogStream.url auditLogStream.key ui.iconLibraryUrl""",
    ),
    **_exempt(
        "PocketIDUser",
        "is profile data, which no server accepts or refuses",
        "username firstName lastName email displayName userInfoSecretRef",
    ),
    **_exempt("PocketIDUser", "names an output", "apiKeys[].secretRef"),
    **_exempt(
        "PocketIDOIDCClient",
        "belongs to the application, which the operator must not call on a tenant's behalf",
        """callbackUrls logoutCallbackUrls backchannelLogoutUrl launchUrl logoUrl darkLogoUrl logo.logoUrl
        logo.darkLogoUrl federatedIdentities[].issuer federatedIdentities[].publicKeys[] scim.endpoint
        scim.tokenSecretRef""",
    ),
    **_exempt("PocketIDOIDCClient", "is pushed to Pocket-ID, so any value is the right one", "clientSecretRef"),
    **_exempt(
        "PocketIDOIDCClient",
        "names a key of the output Secret",
        """secret.keys.issuerUrl secret.keys.callbackUrls secret.keys.logoutCallbackUrls secret.keys.discoveryUrl
        secret.keys.authorizationUrl secret.keys.tokenUrl secret.keys.userinfoUrl secret.keys.jwksUrl
        secret.keys.endSessionUrl secret.keys.revocationUrl""",
    ),
}
