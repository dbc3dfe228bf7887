"""Resolve the Secrets that a Cinder refers to, and derive those that its pods read."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass

from moorage.cinder.types.service import Cinder, CinderSpec, Messaging, QueueType
from moorage.cinder.workload.pods import AUTHTOKEN_SECRET, TRANSPORT_SECRET
from moorage.core.digest import content_hash
from moorage.core.meta import JsonObject
from moorage.core.outcome import Waiting
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_bytes, secret_text
from moorage.openstack.database import connection_secret, resolve_connection
from moorage.openstack.database_tls import tls_files

from . import queues
from .transport import read_transport

Secrets = Mapping[str, JsonObject | None]
"""Secrets of the Cinder's namespace by name."""
POLL = 15


@dataclass(frozen=True, slots=True)
class Credentials:
    """The database URL, the broker URL and the service user's password."""

    connection: SecretText
    transport: SecretText
    password: SecretText
    broker_ca: bytes = b""
    brokers: tuple[str, ...] = ()

    @property
    def digests(self) -> dict[str, str]:
        return {
            "db-connection": content_hash({"connection": self.connection.reveal().encode()}),
            "transport": content_hash({"url": self.transport.reveal().encode(), "ca": self.broker_ca}),
            "authtoken": content_hash({"password": self.password.reveal().encode()}),
        }

    def secrets(self, cinder: Cinder, *, connect: bool, queue_type: QueueType | None = None) -> tuple[JsonObject, ...]:
        """Build the Secrets for the pods. They get the database only with `connect`."""
        instance = cinder.instance
        password = self.password.reveal()
        # oslo.config expands `$name` in environment variables too. The URLs are percent-encoded.
        passwords = {"password": password, "escaped-password": password.replace("$", r"\$")}
        return (
            *([connection_secret(instance, self.connection.reveal())] if connect else ()),
            instance.secret(
                TRANSPORT_SECRET, {"transport_url": self.transport.reveal(), queues.SECRET_KEY: queue_type or ""}
            ),
            instance.secret(AUTHTOKEN_SECRET, passwords),
        )


def secret_names(spec: CinderSpec) -> list[str]:
    """List every Secret that the spec refers to."""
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


def resolve(cinder: Cinder, secrets: Secrets) -> Credentials | Waiting:
    spec = cinder.spec
    database = spec.database.secret_ref
    connection = resolve_connection(cinder.instance, secrets.get(database.name) if database else None)
    if isinstance(connection, SecretFault):
        return Waiting("WaitingForDBCredentials", str(connection), after=POLL)

    try:
        login = spec.messaging.secret_ref
        transport = read_transport(spec.messaging, secrets.get(login.name) if login else None)
        broker_ca = _broker_ca(spec.messaging, secrets)
    except SecretFault as fault:
        return Waiting("WaitingForMessagingCredentials", str(fault), after=POLL)

    ref = spec.service_user.secret_ref
    try:
        password = secret_text(secrets.get(ref.name), ref.name, ref.key)
    except SecretFault as fault:
        return Waiting("WaitingForServiceUserCredentials", str(fault), after=POLL)

    brokers = tuple(broker.address for broker in transport.brokers)
    return Credentials(connection, SecretText(transport.url), SecretText(password), broker_ca, brokers)


def _broker_ca(messaging: Messaging, secrets: Secrets) -> bytes:
    ref = messaging.tls.ca_bundle_secret_ref if messaging.tls else None
    if ref is None:
        return b""
    key = ref.key or "ca.crt"
    if bundle := secret_bytes(secrets.get(ref.name) or {}, key):
        return bundle
    raise SecretFault(f'Secret "{ref.name}" does not exist or has no "{key}"', missing=True)
