"""List the Secrets that a Cinder refers to, and derive those that its pods read."""

from collections.abc import Mapping
from dataclasses import dataclass

from moorage.cinder.service.connections import queues
from moorage.cinder.types.service import Cinder, CinderSpec, QueueType
from moorage.cinder.workload.pods import AUTHTOKEN_SECRET, TRANSPORT_SECRET
from moorage.core.digest import content_hash
from moorage.core.meta import JsonObject
from moorage.core.secret import SecretText
from moorage.core.secret_data import secret_bytes
from moorage.openstack.database.connection import connection_secret
from moorage.openstack.database.tls import tls_files

Secrets = Mapping[str, JsonObject | None]
"""Secrets of the Cinder's namespace by name."""
POLL = 15
BROKER = "broker"
"""The name of the broker's connection."""


@dataclass(frozen=True, slots=True)
class Credentials:
    """The database URL, the broker URL and the service user's password."""

    connection: SecretText
    transport: SecretText
    password: SecretText
    queue_type: QueueType
    broker_ca: bytes = b""
    brokers: tuple[str, ...] = ()

    @property
    def digests(self) -> dict[str, str]:
        return {
            "db-connection": content_hash({"connection": self.connection.reveal().encode()}),
            "transport": content_hash({"url": self.transport.reveal().encode(), "ca": self.broker_ca}),
            "authtoken": password_digest(self.password.reveal()),
        }

    def secrets(self, cinder: Cinder, *, connect: bool) -> tuple[JsonObject, ...]:
        """Build the Secrets for the pods. They get the database only with `connect`."""
        instance = cinder.instance
        password = self.password.reveal()
        # oslo.config expands `$name` in environment variables too. The URLs are percent-encoded.
        passwords = {"password": password, "escaped-password": password.replace("$", r"\$")}
        return (
            *([connection_secret(instance, self.connection.reveal())] if connect else ()),
            instance.secret(
                TRANSPORT_SECRET, {"transport_url": self.transport.reveal(), queues.SECRET_KEY: self.queue_type}
            ),
            instance.secret(AUTHTOKEN_SECRET, passwords),
        )


def password_digest(password: str) -> str:
    return content_hash({"password": password.encode()})


def secret_names(spec: CinderSpec) -> list[str]:
    refs = (
        spec.database.secret_ref,
        spec.messaging.secret_ref,
        spec.messaging.tls.ca_bundle_secret_ref if spec.messaging.tls else None,
        spec.service_user.secret_ref,
        spec.delegation.ca_bundle_secret_ref if spec.delegation else None,
        spec.bootstrap.admin_password_secret_ref if spec.bootstrap else None,
        spec.backup_target.key_secret_ref if spec.backup_target else None,
    )
    return [*(ref.name for ref in refs if ref is not None), *(name for name, _ in tls_files(spec.database).values())]


def database_password_fault(spec: CinderSpec, secrets: Secrets) -> str:
    """Return why the database password cannot be used, or "". PyMySQL encodes a password as Latin-1."""
    ref = spec.database.secret_ref
    if ref is None:
        return ""

    try:
        secret_bytes(secrets.get(ref.name) or {}, "password").decode(errors="ignore").encode("latin-1")
    except UnicodeEncodeError:
        return (
            f'spec.database.secretRef: Cinder cannot use the password in Secret "{ref.name}", because its database'
            " driver cannot encode it; use only ASCII characters"
        )
    return ""
