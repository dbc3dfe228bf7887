"""Observe what a `database.clusterRef` needs, given the account and the password that the service has now."""

from typing import NamedTuple
from urllib.parse import quote

from moorage.core.meta import JsonObject, annotations_of, status_of
from moorage.core.secret_data import secret_bytes
from moorage.kube.errors import Forbidden
from moorage.openstack.database.connection import CONNECTION_SECRET
from moorage.openstack.database.sql_account import Account
from moorage.openstack.external.feature import Feature, Observed, problem_of
from moorage.openstack.external.kinds import GRANT, USER
from moorage.openstack.external.mariadb import database_feature, dynamic_feature, leftover_account, stored_password
from moorage.openstack.kinds import POD, SECRET
from moorage.openstack.profile import ServiceInstance
from moorage.openstack.workloads.pods import connection_annotation
from moorage.runtime.context import ReconcileContext

from .database import NAME, Secrets, static_account
from .decide import in_effect_suffix


class DatabaseCluster(NamedTuple):
    """The feature of a `clusterRef`, its static account, and why it is not ready. All are empty for a `host`."""

    feature: Feature
    account: Account | None
    problem: str


async def observe_cluster(
    ctx: ReconcileContext, instance: ServiceInstance, secrets: Secrets, observed: Observed, *, deployed: bool
) -> DatabaseCluster:
    """Read the state of a service's database cluster and of its account there.

    `observed` holds the service's children, and the objects of its `database_feature`.
    """
    server = problem_of(database_feature(instance), observed)
    is_server_down = server is not None and server.reason == "ClusterNotReady"
    only_password = stored_password(instance, observed) if is_server_down else None
    account = static_account(instance, secrets, observed.live, deployed=deployed, only_password=only_password)

    if instance.database.credentials_mode == "Dynamic" and not observed.unavailable.keys() & {USER, GRANT}:
        leftover = leftover_account(instance, observed)
        in_use = leftover is not None and await _is_in_use(ctx, instance, leftover, secrets, observed)
        feature = dynamic_feature(instance, leftover, in_use=in_use)
    else:
        feature = database_feature(instance, account)

    problem = problem_of(feature, observed)
    return DatabaseCluster(feature, account, problem.message if problem else "")


async def _is_in_use(
    ctx: ReconcileContext, instance: ServiceInstance, account: str, secrets: Secrets, observed: Observed
) -> bool:
    """Whether an account is declared, would be given to a new pod, or may be the login of a running one."""
    ref = instance.database.secret_ref
    declared = secret_bytes((secrets.get(ref.name) if ref else None) or {}, "username")
    if declared.rstrip(b"\r\n") == account.encode():
        return True

    current, in_effect = (_url_in(instance, observed, suffix) for suffix in (CONNECTION_SECRET, in_effect_suffix(NAME)))
    if any(f"://{quote(account, safe='')}:" in url for url in (current, in_effect)):
        return True

    labels = ",".join(f"{name}={value}" for name, value in instance.selector().items())
    try:
        pods = await ctx.client.list(POD, instance.owner.key.namespace, labels=labels)
    except Forbidden:
        return True

    return any(_may_have_another_login(pod, connection_annotation(instance, current)) for pod in pods.items)


def _url_in(instance: ServiceInstance, observed: Observed, suffix: str) -> str:
    secret = observed.live.get((SECRET.kind, f"{instance.name}-{suffix}"))
    return secret_bytes(secret or {}, "connection").decode(errors="replace")


def _may_have_another_login(pod: JsonObject, current: dict[str, str]) -> bool:
    """Whether a running pod may use another database login than the current one.

    A container reads the URL when it starts. A Job's pod does not show which one it got, so it always counts.
    """
    is_running = status_of(pod).get("phase", "Pending") not in ("Pending", "Succeeded", "Failed")
    return is_running and not current.items() <= annotations_of(pod).items()
