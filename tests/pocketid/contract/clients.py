"""A client with every writable field."""

WHOLE = {
    "id": "whole",
    "name": "Whole",
    "notes": "d",
    "callbackURLs": ["https://a.example/cb", "app:/cb"],
    "logoutCallbackURLs": ["https://a.example/out"],
    "isPublic": False,
    "pkceEnabled": True,
    "requiresReauthentication": True,
    "requiresPushedAuthorizationRequests": True,
    "skipConsent": True,
    "launchURL": "https://a.example",
    "isGroupRestricted": True,
    "accessTokenDurationMinutes": 5,
    "refreshTokenDurationMinutes": 6,
    "backchannelLogoutURL": "https://a.example/bc",
    "credentials": {
        "federatedIdentities": [
            {
                "issuer": "https://i.example",
                "subject": "s",
                "audience": "a",
                "jwks": "https://i.example/jwks",
                "replayProtection": True,
            },
            {"issuer": "https://j.example", "publicKeys": [{"kty": "OKP", "crv": "Ed25519", "x": "AAAA", "kid": "k"}]},
        ]
    },
}
