"""The features that every service offers, as rules for its controller."""

from collections.abc import Callable, Collection, Mapping
from typing import Final, Literal, Protocol

from moorage.core.meta import JsonObject
from moorage.core.outcome import Outcome, Waiting
from moorage.openstack.database.sql_account import Account
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.types import Autoscaling, Cache, Gateway, SecretStoreRef
from moorage.runtime.children import Ensure, Remove
from moorage.runtime.pipeline import NOT_APPLICABLE, Rule, Satisfied

from .autoscaling import autoscaler_feature
from .certificates import certificate_feature, tls_secrets_feature
from .clusters import cache_feature
from .feature import NOT_INSTALLED, Feature, Observed, next_step, problem_of
from .gateway import route_feature
from .mariadb import database_feature
from .secret_store import store_feature

FeatureStep = Literal[
    "DatabaseCluster", "DatabaseCertificate", "DatabaseTLS", "Cache", "Messaging", "SecretStore", "KeyBackup",
    "PasswordPush", "HTTPRoute", "HPA", "VPA",
]  # fmt: skip
CONDITIONS: Final[Mapping[str, str]] = {
    "DatabaseCluster": "DatabaseReady", "DatabaseCertificate": "DatabaseTLSReady", "DatabaseTLS": "DatabaseTLSReady",
    "Cache": "CacheReady", "Messaging": "MessagingReady", "SecretStore": "SecretsReady", "KeyBackup": "KeyBackupReady",
    "PasswordPush": "PasswordRotationReady", "HTTPRoute": "HTTPRouteReady", "HPA": "HPAReady", "VPA": "VPAReady",
}  # fmt: skip
WRITE_REASONS: Final = (NOT_INSTALLED, "ForeignObject", "WriteRefused")
REASONS: Final = {
    "DatabaseTLSReady": (
        "ExternallyManaged", "CertificateIssued", "CertificatePending", "MissingCertificateRefs", *WRITE_REASONS,
    ),
    "CacheReady": ("CacheAvailable", "ClusterNotReady", NOT_INSTALLED),
    "HTTPRouteReady": (
        "HTTPRouteAccepted", "HTTPRouteNotAccepted", "GatewayAPINotInstalled", "PathNotSupported", *WRITE_REASONS[1:],
    ),
    "HPAReady": ("HPAReady", "HPANotScaling", *WRITE_REASONS),
    "VPAReady": ("VPAReady", "VPAUnsupported", "VPANotInstalled", *WRITE_REASONS[1:]),
}  # fmt: skip
"""The conditions that exist only while their feature is declared."""
DATABASE_REASONS: Final = ("ClusterNotReady", "WaitingForDatabase", NOT_INSTALLED)
STORE_REASONS: Final = ("SecretStoreNotReady", NOT_INSTALLED)


class ServiceSpec(Protocol):
    @property
    def cache(self) -> Cache | None: ...
    @property
    def gateway(self) -> Gateway | None: ...
    @property
    def autoscaling(self) -> Autoscaling | None: ...
    @property
    def secret_store_ref(self) -> SecretStoreRef | None: ...
    @property
    def replicas(self) -> int: ...


class ServiceState(Protocol):
    @property
    def features(self) -> Mapping[FeatureStep, Feature]: ...
    @property
    def observed(self) -> Observed: ...
    @property
    def done(self) -> Collection[str]: ...
    @property
    def uid(self) -> str: ...


def common_features(
    instance: ServiceInstance, spec: ServiceSpec, account: Account | None = None
) -> dict[FeatureStep, Feature]:
    return {
        "DatabaseCluster": database_feature(instance, account),
        "DatabaseCertificate": certificate_feature(instance),
        "DatabaseTLS": tls_secrets_feature(instance),
        "Cache": cache_feature(spec.cache),
        "SecretStore": store_feature(spec.secret_store_ref),
        "HTTPRoute": route_feature(instance, spec.gateway),
        "HPA": autoscaler_feature(instance, spec.autoscaling, spec.replicas),
    }


def feature_rule[Plan](
    step: FeatureStep, plan: Callable[[FeatureStep, tuple[Ensure | Remove, ...]], Plan]
) -> Rule[ServiceState, Plan]:
    def check(state: ServiceState) -> Satisfied | Waiting | Plan:
        feature = state.features.get(step)
        if feature is None:
            return NOT_APPLICABLE
        result = next_step(feature, state.observed, state.uid, applied=step in state.done)
        return plan(step, result) if isinstance(result, tuple) else result

    return Rule(CONDITIONS[step], check, blocking=False)


def prerequisite[Plan, State: ServiceState](
    step: FeatureStep,
    plan: Callable[[FeatureStep, tuple[Ensure | Remove, ...]], Plan],
    applies: Callable[[State], bool],
) -> Rule[State, Plan]:
    """Write a feature's children, and wait for it only while `applies`. A later `feature_rule` reports it otherwise.

    A neighbour that is not Ready often still serves, as Galera does without one member. So it must not keep a running
    service from removing access, rotating keys or scaling.
    """
    rule = feature_rule(step, plan)

    def check(state: State) -> Satisfied | Outcome | Plan:
        result = rule.check(state)
        is_met = isinstance(result, Satisfied) or (isinstance(result, Waiting) and not applies(state))
        return NOT_APPLICABLE if is_met else result

    return Rule(rule.condition, check)


def feature_problem(state: ServiceState, step: FeatureStep) -> Waiting | None:
    feature = state.features.get(step)
    return problem_of(feature, state.observed) if feature else None


def is_autoscaled(state: ServiceState) -> bool:
    """Whether an autoscaler is declared and its API can be used. Otherwise the declared replicas apply."""
    feature = state.features.get("HPA")
    return feature is not None and any(need.resource not in state.observed.unavailable for need in feature.needs)


def referenced(observed: Observed, features: Mapping[FeatureStep, Feature], step: FeatureStep) -> JsonObject | None:
    """Return the first object that a feature needs, such as its MariaDB."""
    return next((observed.live.get((need.resource.kind, need.name)) for need in features[step].needs), None)
