"""Verify the AWS request signatures that services forward to `/v3/ec2tokens` and `/v3/s3tokens`."""

import base64
import hmac
from datetime import UTC, datetime
from typing import Final
from urllib.parse import urlsplit

from moorage.core.meta import JsonObject

_MAX_AGE: Final = 900


def verify_ec2(request: JsonObject, secret: str, now: float) -> bool:
    """Check an EC2 signature of version 2 or 4. Earlier versions do not sign the parameters unambiguously."""
    # Slow to import, and the feature is optional.
    from keystoneclient.contrib.ec2.utils import Ec2Signer  # type: ignore[import-untyped]

    try:
        params = request["params"]
        version = params.get("SignatureVersion")
        if version in ("0", "1"):
            return False
        # Read the time from where this version signs it; any other copy could be forged.
        text = params["Timestamp"] if version == "2" else request["headers"].get("X-Amz-Date") or params["X-Amz-Date"]
        signed_at = datetime.fromisoformat(text)
        if abs(now - signed_at.replace(tzinfo=signed_at.tzinfo or UTC).timestamp()) > _MAX_AGE:
            return False
        hosts = (request["host"], urlsplit(f"//{request['host']}").hostname)  # some clients sign without the port
        expected = [Ec2Signer(secret).generate(request | {"host": host}) for host in hosts]
        return any(hmac.compare_digest(signature, request["signature"]) for signature in expected)
    except Exception:  # noqa: BLE001  the signer raises plain Exception for malformed requests
        return False


def verify_s3(request: JsonObject, secret: str, _now: float) -> bool:
    """Check an S3 signature. The object store checks the time, because presigned URLs may be days old."""
    try:
        message = base64.urlsafe_b64decode(request["token"])
        if message.startswith(b"AWS4-HMAC-SHA256\n"):
            date, region, service, suffix = message.split(b"\n")[2].split(b"/")
            if (service, suffix) != (b"s3", b"aws4_request"):
                return False
            digest = f"AWS4{secret}".encode()
            for part in (date, region, service, suffix, message):
                digest = hmac.digest(digest, part, "sha256")
            expected = digest.hex()
        else:
            expected = base64.b64encode(hmac.digest(secret.encode(), message, "sha1")).decode()
        return hmac.compare_digest(expected, request["signature"])
    except LookupError, TypeError, ValueError:
        return False
