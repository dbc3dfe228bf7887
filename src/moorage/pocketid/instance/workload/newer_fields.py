"""Find the fields that the server's version would ignore. Several restrict access, so ignoring them is not safe."""

from collections.abc import Iterator

from moorage.pocketid.rest.version import Version
from moorage.pocketid.types.instance import Spec
from moorage.pocketid.types.instance_deployment import EmailNotifications
from moorage.schema.fielderror import FieldError, forbidden


def too_new_for(image: str, spec: Spec) -> Iterator[FieldError]:
    """Yield an error for each field in use that the image's version would ignore.

    A tag without a minor version, such as `v2`, is assumed to be new enough.
    """
    version = Version.of_image(image)
    if version.number is None or version.number >= (2, 19, 0):
        return

    email = spec.email_notifications or EmailNotifications()
    fields = {
        "spec.emailNotifications.loginNotificationMode": email.login_notification_mode,
        "spec.emailNotifications.verificationMode": email.verification_mode,
        "spec.outboundAllowedHosts": spec.outbound_allowed_hosts,
    }
    detail = f"needs Pocket-ID 2.19, and {version.text} would ignore it; set a newer spec.image, or remove the field"
    yield from (forbidden(path, detail) for path, value in fields.items() if value is not None)
