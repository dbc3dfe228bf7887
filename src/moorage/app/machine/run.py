"""Start and stop one-machine mode: the API server, the controllers and the node."""

import asyncio
import contextlib
import errno
import signal
import ssl
import sys
from collections.abc import AsyncIterator, Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass, field
from functools import partial
from pathlib import Path

import click

from moorage import cinder, keystone
from moorage.apiserver.server import Server
from moorage.app.backup.restored_copy import WaitingPods, pause_if_restored, restored_resources
from moorage.app.backup.unfinished import refuse_unfinished_restore
from moorage.app.machine.data_lock import data_flag, lock_data
from moorage.app.machine.recovery import await_working, expected_resources
from moorage.app.machine.remembered_options import OptionValues, earlier_options, remember_options
from moorage.app.machine.state import State, in_state, other_machines
from moorage.app.machine.systemd import notify_ready
from moorage.app.systems import ADMISSIONS, CONTROLLERS, KINDS
from moorage.cinder.backend import controller as cinder_backends
from moorage.cinder.service import controller as cinder_service
from moorage.core.addresses import Network
from moorage.core.errors import ExternalError, InputError, StorageError
from moorage.core.meta import JsonObject
from moorage.core.printable import printable
from moorage.core.secret import SecretText
from moorage.kube import resources
from moorage.kube.client import Client
from moorage.kube.config import Connection
from moorage.kube.credentials import Credential
from moorage.kube.tls import Tls
from moorage.node.images.recipe import load
from moorage.node.images.store import Recipe
from moorage.node.network.addresses import SERVICES, AddressesExhausted, Pool, claim
from moorage.node.network.publish import Publication
from moorage.node.node import Node
from moorage.node.options import NodeOptions
from moorage.process.supervision import restarting, spawn
from moorage.runtime import logs
from moorage.runtime.install import user_roles, webhook_configurations
from moorage.runtime.operator import Operator, Options
from moorage.runtime.probes import INTERVAL
from moorage.runtime.tasks import background

_SERVICE = Path(keystone.__file__).parent / "service"
_IMAGES = Path(__file__).parents[1] / "images"
IMAGES = (
    Recipe(("moorage/cinder",), Path(cinder.__file__).parent / "image"),
    Recipe(("moorage/haproxy",), _IMAGES / "haproxy"),
    Recipe(("moorage/mariadb",), _IMAGES / "mariadb"),
    Recipe(("moorage/rabbitmq",), _IMAGES / "rabbitmq"),
    Recipe(("moorage/keystone",), _IMAGES / "keystone"),
    Recipe(("moorage/keystone-federation-proxy",), _IMAGES / "keystone-federation-proxy"),
    # A reference without a tag gets the first recipe of its name, so further tags come last.
    Recipe(("moorage/cinder",), _IMAGES / "cinder-ceph20"),
    Recipe(("moorage/keystone",), _SERVICE / "image"),
    Recipe(("moorage/mariadb",), _IMAGES / "mariadb-11.8"),
    Recipe(("moorage/rabbitmq",), _IMAGES / "rabbitmq-4.0"),
    Recipe(("moorage/keystone-federation-proxy",), _SERVICE / "sidecar"),
)
_RESUME_TIMEOUT = 120.0
_RESTORED = (
    "restored resources that write to outside systems are paused; `moorage status -A` lists them. Unless this is a"
    " rehearsal, apply your current manifests and run `moorage resume --restored -f FOLDER`"
)

_SERVICE_BLOCK = Path("node", "services")


@dataclass(frozen=True, slots=True)
class UpOptions:
    """The options of `moorage up`. `history` is in seconds."""

    data: Path
    port: int
    history: float
    log_level: str
    allowed: tuple[Network, ...] = ()
    images: tuple[Recipe, ...] = ()
    metrics_bind: str = ""
    nfs_mounts: Mapping[str, str] = field(default_factory=dict)
    publications: tuple[Publication, ...] = ()
    probe_interval: float = INTERVAL
    to_remember: OptionValues = field(default_factory=dict)
    """For a unit without `--exact`, the remembered options that its next start may use."""
    names_earlier_ports: bool = False
    """Whether to warn about ports that were published before, of which there is no record."""


def run_machine(data: Path, read_options: Callable[[], UpOptions]) -> None:
    """Run until SIGINT or SIGTERM. The options are read under the directory's lock."""
    import uvloop

    with lock_data(data) as lock, in_state(lock, State.RUNNING):
        refuse_unfinished_restore(data)
        options = read_options()
        logs.configure(level=options.log_level)
        uvloop.run(_run(options, lock))


async def _run(options: UpOptions, lock: int) -> None:
    stop = asyncio.Event()
    loop = asyncio.get_running_loop()
    for name in (signal.SIGINT, signal.SIGTERM):
        loop.add_signal_handler(name, stop.set)
    kubeconfig = options.data / "kubeconfig"
    handlers = _Handlers()
    async with _server(options, kubeconfig, handlers) as server, Client(local_connection(server)) as client:
        await install(client)
        if options.names_earlier_ports:
            await _warn_about_unpublished(client)

        operator_options = Options(
            local=True,
            published={(item.service, item.service_port): item.address for item in reversed(options.publications)},
            metrics_bind=options.metrics_bind,
            admissions=ADMISSIONS,
            allowed=options.allowed,
            probe_interval=options.probe_interval,
        )
        mounting = [module.build_controller(options.nfs_mounts) for module in (cinder_service, cinder_backends)]
        controllers = [next((ours for ours in mounting if ours.kind is spec.kind), spec) for spec in CONTROLLERS]
        operator = Operator(controllers, client, operator_options)
        handlers.operator = operator

        await pause_if_restored(client, options.data)
        restored = set(await restored_resources(client))
        if restored:
            click.echo(f"warning: {_RESTORED}", err=True)

        waiting = WaitingPods(restored)
        recipes = (*options.images, *IMAGES)
        settings = NodeOptions(recipes=recipes, say=click.echo, publications=options.publications, hold=waiting.reason)
        node = Node(client, options.data, settings)
        resumption = restarting(partial(waiting.follow, client, node.sync_all))

        expected = await expected_resources(client, restored)
        recovered = partial(await_working, client, operator.controllers.values(), expected)
        readiness = restarting(partial(_hold_ready, lock, stop, operator, node, recovered))
        async with background(readiness, "readiness", endless=False), background(resumption, "resume", endless=False):
            await _until_stopped(stop, operator, node, options)


async def _warn_about_unpublished(client: Client) -> None:
    """Name the ports that a restored, copied or upgraded machine had, before the node removes their annotations."""
    if earlier := earlier_options((await client.list(resources.SERVICES, "")).items):
        warning = f"warning: no port is published. To publish the earlier ones, stop and start again with {earlier}"
        click.echo(printable(warning), err=True)


async def _hold_ready(
    lock: int, stop: asyncio.Event, operator: Operator, node: Node, recovered: Callable[[], Awaitable[list[str]]]
) -> None:
    """Count as ready once the controllers run and the earlier resources work again, until the stop begins."""
    await operator.working.wait()
    late = await node.await_resumed(_RESUME_TIMEOUT) or await recovered()
    if late:
        click.echo(f"warning: not ready again yet: {', '.join(map(str, late))}. See `moorage status -A`", err=True)
    if not stop.is_set():
        with in_state(lock, State.READY):
            notify_ready()
            await stop.wait()


class _Handlers:
    """In-process admission handlers. They bind late, because the server starts before the operator."""

    def __init__(self) -> None:
        self.operator: Operator | None = None

    async def handle(self, path: str, review: JsonObject) -> JsonObject:
        if self.operator is None:
            raise ExternalError("admission", "the operator has not started yet", "Try again in a moment")
        return await self.operator.handlers()[path](review)


@contextlib.asynccontextmanager
async def _server(options: UpOptions, kubeconfig: Path, handlers: _Handlers) -> AsyncIterator[Server]:
    paths = [path for admission in ADMISSIONS for path in (admission.mutate_path, admission.validate_path)]
    addresses = _claim_addresses(options.data)
    server = Server(
        options.data,
        port=options.port,
        history=options.history,
        in_process={path: partial(handlers.handle, path) for path in paths},
        service_cidr=str(addresses.block),
    )
    with contextlib.closing(addresses):
        try:
            await server.start()
        except OSError as error:
            raise _not_started(error, options) from error
        try:
            server.kubeconfig(kubeconfig)
            yield server
        finally:
            await server.stop()


def extra_images(given: Sequence[str]) -> tuple[Recipe, ...]:
    """Parse and validate `--image NAME=FOLDER` options."""
    found = []
    for text in given:
        name, equals, folder = text.partition("=")
        if not (name and equals and folder):
            raise InputError(
                f"--image {text}", "is not NAME=FOLDER", "Write it like --image pocket-id=images/pocket-id"
            )
        place = Path(folder).expanduser().resolve()
        load(place)
        found.append(Recipe((name,), place))
    return tuple(found)


def nfs_mounts(given: Sequence[str]) -> dict[str, str]:
    """Parse and validate `--nfs-mount SERVER:PATH=FOLDER` options."""
    found = {}
    for text in given:
        share, _, folder = text.rpartition("=")
        if ":/" not in share or not folder:
            fix = "Write it like --nfs-mount nfs.example.com:/volumes=/mnt/volumes"
            raise InputError(f"--nfs-mount {text}", "is not SERVER:PATH=FOLDER", fix)
        place = Path(folder).expanduser().resolve()
        if not place.is_dir():
            raise InputError(f"--nfs-mount {text}", f"{place} is not a directory", "Mount the export there first")
        found[share] = str(place)
    return found


def _not_started(error: OSError, options: UpOptions) -> ExternalError:
    if error.errno == errno.EADDRINUSE:
        return ExternalError(f"port {options.port}", "is taken by another process", "Choose another with --port")
    if error.errno in (errno.ENOSPC, errno.EROFS, errno.EACCES, errno.EPERM):
        why = f"cannot write to disk: {error.strerror}"
        return StorageError(
            str(error.filename or options.data), why, "Free space or permit writing, or name another folder with --data"
        )
    if error.filename:
        return StorageError(str(error.filename), f"cannot be used: {error.strerror}", "Restore it from a backup")
    return ExternalError("the API server", f"did not start: {error.strerror or error}")


async def install(client: Client, client_config: JsonObject | None = None) -> None:
    """Apply the CRDs, user-facing roles and webhook configurations."""
    for kind in KINDS:
        await client.apply(resources.CRDS, kind.crd())
    for role in user_roles(KINDS):
        await client.apply(resources.CLUSTER_ROLES, role)
    for configuration in webhook_configurations(ADMISSIONS, client_config):
        resource = (
            resources.MUTATING_WEBHOOKS if configuration["kind"].startswith("M") else resources.VALIDATING_WEBHOOKS
        )
        await client.apply(resource, configuration)


async def _until_stopped(stop: asyncio.Event, operator: Operator, node: Node, options: UpOptions) -> None:
    """Run the operator and the node, and stop them in that order.

    Controllers start, and the kubeconfig is announced, only once Services listen. Otherwise a running Keystone would
    appear to be down after a restart.
    """
    kubeconfig = options.data / "kubeconfig"
    stop_node = asyncio.Event()
    begin = asyncio.Event()

    def announce() -> None:
        _remember(options)  # only now, since the ports could be bound

        click.echo(f"kubeconfig: {kubeconfig}")
        for line in node.traffic.describe_publications():
            click.echo(line, err=True)
        if sys.stdout.isatty():
            click.echo(
                f"next: export KUBECONFIG={kubeconfig} in another terminal; Ctrl-C here stops everything in order"
            )
        begin.set()

    async def operate() -> None:
        await begin.wait()
        await operator.run(stop)

    tasks = [
        spawn(operate(), "operator"),
        spawn(node.run(stop_node, serving=announce), "node"),
    ]
    done, _ = await asyncio.wait(
        [asyncio.create_task(stop.wait(), name="stop"), *tasks], return_when=asyncio.FIRST_COMPLETED
    )
    stop.set()
    begin.set()  # lets an operator that never started return
    if sys.stdout.isatty():
        click.echo("stopping: waiting for running reconciles, then terminating pods")
    await asyncio.gather(tasks[0], return_exceptions=True)
    stop_node.set()
    await asyncio.gather(tasks[1], return_exceptions=True)
    _raise_first(sorted(tasks, key=lambda task: task not in done))  # the cause of the stop comes first


def _remember(options: UpOptions) -> None:
    try:
        remember_options(options.data, options.to_remember)
    except OSError as error:
        click.echo(f"warning: the next start needs its options again: {error.filename}: {error.strerror}", err=True)


def _raise_first(ended: Sequence[asyncio.Task[object]]) -> None:
    for task in ended:
        if not task.cancelled() and (error := task.exception()) is not None:
            raise error


def _claim_addresses(data: Path) -> Pool:
    """Claim the data directory's block of Service addresses. If another machine has it, name that in the error.

    A copy or a backup of a data directory has the same block as its original, which may have been moved aside.
    """
    try:
        return claim(SERVICES, data / _SERVICE_BLOCK, keep=True)
    except AddressesExhausted as error:
        for pid, folder in other_machines():
            if _has_same_block(data, folder):
                why = f"claimed by the machine in process {pid}, whose data is now in {folder}"
                fix = f"Stop it with `moorage down {data_flag(folder)}`, and then repeat this command"
                raise AddressesExhausted(error.what, why, fix) from None
        raise


def _has_same_block(data: Path, other: Path) -> bool:
    with contextlib.suppress(OSError):
        return (data / _SERVICE_BLOCK).read_bytes() == (other / _SERVICE_BLOCK).read_bytes()
    return False


def local_connection(server: Server) -> Connection:
    """Connect as the administrator. Unlike a loaded kubeconfig, this connection follows certificate renewals."""
    return Connection(server.url, _CurrentAuthority(server=server), _CurrentAdmin(server))


@dataclass(frozen=True, slots=True)
class _CurrentAdmin:
    server: Server

    async def current(self) -> Credential:
        admin = self.server.pki.admin
        return Credential(certificate=admin.certificate, key=admin.key)

    def refused(self) -> bool:
        return False


@dataclass(frozen=True, slots=True, kw_only=True)
class _CurrentAuthority(Tls):
    """The client builds a new context for each new client certificate, which is long before an old CA expires."""

    server: Server

    def context(self, certificate: str = "", key: SecretText | None = None) -> ssl.SSLContext:
        return Tls(authorities=self.server.pki.authority.certificate).context(certificate, key)
