"""Requests to a protected path with a warm session, compared with the same Keystone work on an open path.

Both paths are served by one sidecar: Apache with the OIDC and SAML modules and the rendered configuration. On the
protected path, the module looks up the session and Keystone issues a token from its claims. The open path, added for
this benchmark, passes the same claims to the same Keystone without either module, so the ratio is the cost of
protection to users. Both sides send the same headers, including session cookies, with one connection per request. A
session is warm after its first request.

The comparison is repeated with a fixed response in place of Keystone (`bench/keystone/stub_upstream.py`), which measures httpd alone.
No setting of the OIDC module brings that ratio near the target. A request takes 620 µs of CPU (220 µs on the open
path). Measured one at a time, Moorage's header directives account for 40 µs and `Require claim` for 40 µs, keeping the
session in the cache instead of the cookie adds 40 µs, and stripping cookies changes nothing.

Bearer tokens are not cached and each one needs a request to the provider, so their rate is also reported.
"""

import asyncio
import contextlib
import ssl
from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from urllib.parse import urlsplit

from tests.e2e.federation import manifests
from tests.e2e.federation.federated_keystone import ACME, CORP, DASHBOARD, USERS, FederatedKeystone, protected, realms
from tests.e2e.federation.sidecar import CONFIG, Sidecar, sidecar
from tests.e2e.federation.standalone import assembled, projected
from tests.fakes.idp import FakeIdp, ServiceProvider, fake_idp
from tests.real.certificates import Authority
from tests.real.gateway import gateway
from tests.real.ports import children, free_address, free_port

from bench.harness import subprocesses
from bench.harness.machine import cpu_seconds
from bench.harness.plan import Plan
from bench.harness.table import Row, paired, spread
from moorage.keystone.delivery.apache.proxy import SOCKET
from moorage.render import apache

CONCURRENCY = 8
GOAL = 0.8
GATEWAY = "127.0.0.40"
KINDS = {ACME: "OIDC", CORP: "SAML"}


@dataclass(frozen=True)
class Deployment:
    """A running sidecar, and the site that logs users in through it."""

    site: FederatedKeystone
    proxy: Sidecar

    def cpu(self) -> float:
        """Return the CPU seconds that httpd has used."""
        members = [self.proxy.process.pid]
        for member in members:
            members += children(member)
        return sum(cpu_seconds(pid) for pid in members)

    def request(self, path: str, headers: Mapping[str, str]) -> str:
        """Build the raw HTTP request."""
        lines = {"Host": urlsplit(self.site.base).netloc, "User-Agent": "bench", "Accept": "text/html", **headers}
        head = "".join(f"{name}: {value}\r\n" for name, value in lines.items())
        return f"GET {path} HTTP/1.1\r\n{head}\r\n"


@dataclass(frozen=True)
class Comparison:
    """A protected path and the open path to compare it with."""

    label: str
    path: str
    open_path: str
    headers: Mapping[str, str]
    goal: float | None = None


def measure(plan: Plan) -> list[Row]:
    """Measure sessions of both modules with Keystone, then httpd alone, then bearer tokens."""
    found = []
    with _with_keystone(plan) as deployment:
        for name, kind in KINDS.items():
            cookies = _cookies(deployment.site, name)
            label = f"token of a warm {kind} session, with Keystone"
            found.append(_row(plan, deployment, Comparison(label, protected(name), _open_path(name), cookies, GOAL)))
    with _with_stub_upstream(plan) as deployment:
        for name, kind in KINDS.items():
            cookies = _cookies(deployment.site, name)
            found.append(
                _row(plan, deployment, Comparison(f"warm {kind} session, httpd alone", protected(name), "/v3", cookies))
            )
        token = {"Authorization": f"Bearer {deployment.site.idp.token(ACME, USERS[ACME], 'cli')}"}
        bearer = Comparison("bearer token, introspected each time, httpd alone", protected(ACME), "/v3", token)
        found.append(_row(plan, deployment, bearer))
    return found


def _cookies(site: FederatedKeystone, name: str) -> dict[str, str]:
    """Return the cookies of a user who has just signed in and made one more request."""

    async def signed_in() -> str:
        user = site.new_browser()
        page = await site.sign_in(user, name)
        if page.status != 200:
            raise RuntimeError(f"no login at {name}: {page.history}")
        await user.once(site.websso(name))
        url = urlsplit(site.base)
        return user.jar.sent(url.scheme, url.hostname or "", protected(name))

    return {"Cookie": asyncio.run(signed_in())}


def _row(plan: Plan, deployment: Deployment, comparison: Comparison) -> Row:
    sides = {
        "protected": deployment.request(comparison.path, comparison.headers),
        "open": deployment.request(comparison.open_path, comparison.headers),
    }
    rates: dict[str, list[float]] = {name: [] for name in sides}
    costs: dict[str, list[float]] = {name: [] for name in sides}
    for round_ in range(-1, plan.repetitions):
        for name, request in sides.items():
            before = deployment.cpu()
            run = _run(deployment, request, plan.seconds if round_ >= 0 else 1.0)
            if round_ >= 0:
                rates[name].append(run["done"] / run["seconds"])
                costs[name].append((deployment.cpu() - before) / run["done"] * 1e6)
    ratio = paired(rates["protected"], rates["open"])
    raw = {"ratio of the rates": ratio}
    raw |= {f"{name}, requests/s": spread(rates[name]) for name in sides}
    raw |= {f"{name}, httpd CPU per request": spread(costs[name], "µs") for name in sides}
    return Row(
        f"{comparison.label}, {CONCURRENCY} at once",
        *ratio.sides("/s"),
        str(ratio),
        f">= {comparison.goal} x" if comparison.goal else "-",
        ratio.at_least(comparison.goal) if comparison.goal else None,
        raw,
    )


def _run(deployment: Deployment, request: str, seconds: float) -> dict[str, float]:
    url = urlsplit(deployment.proxy.url)
    spec = {
        "host": url.hostname,
        "port": url.port,
        "request": request,
        "concurrency": CONCURRENCY,
        "seconds": seconds / 2,
    }
    found: dict[str, float] = subprocesses.run("harness.plain_load", spec)
    if found["failed"]:
        raise RuntimeError(f"{found['failed']} of {found['done']} were not served: {found['first_error']}")
    return found


def _open_path(name: str) -> str:
    """Return a path that requires no authentication."""
    return f"/bench/{name}"


def _claims(idp: FakeIdp) -> bytes:
    """Configure open paths on which httpd itself sends each module's claims to the protected path's upstream."""
    lines: list[str] = []
    for name, prefix, remote in (
        (ACME, "OIDC", ("ISS", idp.issuer(ACME))),
        (CORP, "MELLON", ("IDP", idp.entity(CORP))),
    ):
        user = "PREFERRED-USERNAME" if prefix == "OIDC" else "USERNAME"
        claims = {remote[0]: remote[1], user: USERS[name], "GROUPS": "eng;ops"}
        target = f"unix:{SOCKET}|http://localhost{protected(name)}"
        directives = [
            apache.directive("RequestHeader", "set", f"{prefix}-{claim}", value) for claim, value in claims.items()
        ]
        lines += apache.section(
            "Location", _open_path(name), (*directives, apache.directive("ProxyPass", target, "disablereuse=on"))
        )
    return ("\n".join(lines) + "\n").encode()


@contextlib.contextmanager
def _with_keystone(plan: Plan) -> Iterator[Deployment]:
    """Start the provider, the login gateway, the sidecar and a real Keystone."""
    folder, authority, port = plan.folder / "with-keystone", Authority(), free_port(GATEWAY)
    folder.mkdir()
    base = f"https://{GATEWAY}:{port}"
    with contextlib.ExitStack() as stack:
        idp = stack.enter_context(fake_idp(folder / "idp", realms(base), authority))
        backends = manifests.backends(idp)
        parts = stack.enter_context(assembled(folder, authority, port, backends, bench=_claims(idp)))
        idp.realm(CORP).providers.append(parts.service_provider)
        trust = ssl.create_default_context(cadata=authority.pem.decode())
        yield Deployment(FederatedKeystone(base, parts.server.url, idp, trust, "", parts.dashboard.origin), parts.proxy)


@contextlib.contextmanager
def _with_stub_upstream(plan: Plan) -> Iterator[Deployment]:
    """Start the provider, the login gateway, the sidecar and the fixed-response server."""
    folder, authority, port = plan.folder / "alone", Authority(), free_port(GATEWAY)
    base = f"https://{GATEWAY}:{port}"
    (folder / "run").mkdir(parents=True)
    with contextlib.ExitStack() as stack:
        idp = stack.enter_context(fake_idp(folder / "idp", realms(base), authority))
        found = projected(manifests.backends(idp), base, DASHBOARD)
        assert found.sp is not None
        idp.realm(CORP).providers.append(ServiceProvider.of(found.sp.document))
        socket = folder / "run" / "keystone.sock"
        spec = {"socket": str(socket), "ready": str(folder / "ready")}
        stack.enter_context(subprocesses.serving("keystone.stub_upstream", spec, folder, ready=folder / "ready"))
        files = {f"{CONFIG}/{mount.path}": found.files[mount.key] for mount in found.mounts}
        proxy = stack.enter_context(
            sidecar(folder / "sidecar", files, socket, address=free_address(5050), defines=("SAML_HERE",))
        )
        stack.enter_context(gateway(folder / "gateway", authority, [proxy.url], host=GATEWAY, port=port))
        trust = ssl.create_default_context(cadata=authority.pem.decode())
        yield Deployment(FederatedKeystone(base, "", idp, trust, ""), proxy)
