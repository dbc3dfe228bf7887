"""Describe a Cinder's database, broker and Keystone account as connections, which pods get only after a trial."""

import json
from dataclasses import replace
from typing import Final, NamedTuple

from moorage.cinder.service.config.conf import AUTHTOKEN, authtoken_options, broker_ca_file
from moorage.cinder.service.connections import queues
from moorage.cinder.service.connections.credentials import BROKER, Credentials, Secrets, database_password_fault
from moorage.cinder.service.connections.transport import addresses_in, read_transport, vhost_fault
from moorage.cinder.types.service import Cinder, CinderSpec, Messaging, QueueType, ServiceUser
from moorage.cinder.workload import pods
from moorage.cinder.workload.scripts import scripts_bundle
from moorage.core.secret import SecretText
from moorage.core.secret_data import SecretFault, secret_bytes, secret_text
from moorage.openstack.database.sql_account import Account
from moorage.openstack.trial import database
from moorage.openstack.trial.connection import Connection, Unusable
from moorage.openstack.trial.decide import Live, Omission, Trial, connection_in_effect
from moorage.openstack.trial.job import TrialCommand

IDENTITY: Final = "identity"
NAMES: Final = (database.NAME, BROKER, IDENTITY)
_BROKER_SECRET: Final = "spec.messaging.secretRef"  # noqa: S105 - a field
_BROKER_CA: Final = "spec.messaging.tls.caBundleSecretRef"
_USER_SECRET: Final = "spec.serviceUser.secretRef"  # noqa: S105 - a field
_LOST_TLS: Final = Omission("spec.messaging.tls", "TLS", "plain text", is_weaker=True, can_be_stated=False)
_LOGIN_OPTIONS: Final = (
    "auth_url", "username", "user_domain_name", "project_name", "project_domain_name", "interface", "region_name",
    "cafile", "insecure", "service_token_roles",
)  # fmt: skip
_BROKER_OPTIONS: Final = (
    "control_exchange", "rabbit_quorum_queue", "rabbit_transient_quorum_queue", "amqp_durable_queues",
    "amqp_auto_delete",
)  # fmt: skip


class Trials(NamedTuple):
    database: Trial
    broker: Trial
    identity: Trial

    def credentials(self) -> Credentials | Unusable:
        """The values that the pods get, or why there are none yet."""
        current = []
        for trial in self:
            if isinstance(trial.current, Unusable):
                return trial.current
            current.append(trial.current)

        connection, broker, identity = current
        return Credentials(
            connection=database.url_of(connection),
            transport=SecretText(broker.values["url"].decode()),
            password=SecretText(identity.values["password"].decode()),
            queue_type=_queue_type(broker),
            broker_ca=broker.values.get("ca.crt", b""),
            brokers=brokers_of(broker),
        )

    def applied_to(self, cinder: Cinder) -> Cinder:
        """Return the Cinder with the settings in effect in place of declared ones that have not passed their trial."""
        update: dict[str, object] = {}
        if isinstance(self.database.current, Connection):
            update["database"] = database.database_of(cinder.instance, self.database.current)
        if self.broker.in_effect and self.broker.is_pending:
            update["messaging"] = Messaging.model_validate(self.broker.in_effect.settings["messaging"])
        if self.identity.in_effect and self.identity.is_pending:
            update |= _identity_fields(cinder.spec, self.identity.in_effect)

        return cinder.model_copy(update={"spec": cinder.spec.model_copy(update=update)})


def trials_of(
    cinder: Cinder,
    secrets: Secrets,
    live: Live,
    *,
    deployed: bool,
    queues_in_use: QueueType | None = None,
    cluster_problem: str = "",
    account: Account | None = None,
) -> Trials:
    """Build the trials of the database, broker and Keystone connections.

    `cluster_problem` says why the database's `clusterRef` is not ready, and `account` is its static login.
    """
    spec = cinder.spec
    instance = cinder.instance
    annotations = cinder.metadata.annotations
    placement = pods.with_defaults(spec.scheduler.deployment)
    scripts = pods.scripts_volume(scripts_bundle(cinder).name)

    def trial(name: str, declared: Connection | Unusable, *arguments: str) -> Trial:
        in_effect = connection_in_effect(instance, name, live) if deployed else None
        command = TrialCommand(("python3", f"{scripts.path}/try_{name}.py", *arguments), placement, [scripts])
        return Trial(instance, name, declared, in_effect, command, annotations)

    of_database = database.database_trial(
        instance,
        placement,
        annotations,
        secrets,
        live,
        deployed=deployed,
        cluster_problem=cluster_problem,
        account=account,
    )
    if why := database_password_fault(spec, secrets):
        of_database = replace(of_database, declared=Unusable("spec.database.secretRef", "WaitingForDBCredentials", why))

    if broker := connection_in_effect(instance, BROKER, live):  # the pods lag behind it during a rollout
        queues_in_use = _queue_type(broker)

    of_broker = trial(BROKER, _broker(spec, secrets, queues.choose(spec, queues_in_use)), _broker_options(spec))
    if broker and broker.values.get("ca-file") and spec.messaging.tls is None:
        of_broker = replace(of_broker, omission=_LOST_TLS)

    return Trials(of_database, of_broker, trial(IDENTITY, _identity(spec, secrets)))


def brokers_of(connection: Connection | Unusable) -> tuple[str, ...]:
    return addresses_in(connection.values["url"].decode()) if isinstance(connection, Connection) else ()


def _queue_type(broker: Connection) -> QueueType:
    return "Quorum" if broker.values["queue-type"] == b"Quorum" else "Classic"


def _broker(spec: CinderSpec, secrets: Secrets, queue_type: QueueType) -> Connection | Unusable:
    messaging = spec.messaging
    reason = "WaitingForMessagingCredentials"
    if why := vhost_fault(messaging.vhost):
        return Unusable("spec.messaging.vhost", "ConfigError", f"spec.messaging.vhost: {why}")

    try:
        transport = read_transport(messaging, secrets.get(messaging.secret_ref.name) if messaging.secret_ref else None)
    except SecretFault as fault:
        return Unusable(_BROKER_SECRET, reason, str(fault))

    texts = {
        "url": transport.url,
        "username": transport.brokers[0].user,
        "password": transport.brokers[0].password,
        "queue-type": queue_type,
        "ca-file": broker_ca_file(messaging) or "",
    }
    values = {name: text.encode() for name, text in texts.items()}

    if ref := messaging.tls.ca_bundle_secret_ref if messaging.tls else None:
        key = ref.key or "ca.crt"
        values["ca.crt"] = secret_bytes(secrets.get(ref.name) or {}, key)
        if not values["ca.crt"]:
            return Unusable(_BROKER_CA, reason, f'Secret "{ref.name}" does not exist or has no "{key}"')

    from_secret = ("username", "password") if messaging.hosts else ("url",)
    sources = {**dict.fromkeys(from_secret, _BROKER_SECRET), "ca.crt": _BROKER_CA}
    return Connection({"messaging": messaging.to_wire()}, values, sources)


def _broker_options(spec: CinderSpec) -> str:
    variables = {
        f"OS_{section}__{key}".upper(): value
        for section, options in (spec.extra_config or {}).items()
        for key, value in options.items()
        if key in _BROKER_OPTIONS
    }
    return json.dumps(variables, sort_keys=True)


def _identity(spec: CinderSpec, secrets: Secrets) -> Connection | Unusable:
    ref = spec.service_user.secret_ref
    try:
        password = secret_text(secrets.get(ref.name), ref.name, ref.key)
    except SecretFault as fault:
        return Unusable(_USER_SECRET, "WaitingForServiceUserCredentials", str(fault))

    extra = _login_options((spec.extra_config or {}).get(AUTHTOKEN, {}))
    settings = {
        "keystoneEndpoint": spec.keystone_endpoint,
        "serviceUser": spec.service_user.to_wire(),
        "region": spec.region,
        "extraConfig": {AUTHTOKEN: extra},
    }
    options = json.dumps(_login_options(authtoken_options(spec)) | extra, sort_keys=True)
    return Connection(
        settings, {"options.json": options.encode(), "password": password.encode()}, {"password": _USER_SECRET}
    )


def _identity_fields(spec: CinderSpec, in_effect: Connection) -> dict[str, object]:
    extra = spec.extra_config or {}
    others = {key: value for key, value in extra.get(AUTHTOKEN, {}).items() if key not in _LOGIN_OPTIONS}
    return {
        "keystone_endpoint": in_effect.settings["keystoneEndpoint"],
        "service_user": ServiceUser.model_validate(in_effect.settings["serviceUser"]),
        "region": in_effect.settings["region"],
        "extra_config": {**extra, AUTHTOKEN: others | in_effect.settings["extraConfig"][AUTHTOKEN]},
    }


def _login_options(options: dict[str, str]) -> dict[str, str]:
    return {key: value for key, value in options.items() if key in _LOGIN_OPTIONS}
