"""The settings for reaching a Ceph pool, shared by RBD backends and the backup target."""

from typing import Annotated, Final

from moorage.openstack.types import NameRef
from moorage.schema.model import Model, field
from moorage.schema.rule import Rule

_CEPH_NAME: Final = r"^[A-Za-z0-9._-]+$"

Monitor = Annotated[
    str, field(doc="A monitor's address.", min_length=1, max_length=253, pattern=r"^[A-Za-z0-9.-]+(:[0-9]{1,5})?$")
]
Network = Annotated[str, field(doc="An IPv4 CIDR.", pattern=r"^([0-9]{1,3}\.){3}[0-9]{1,3}/[0-9]{1,2}$")]


class CephPool(Model):
    """A pool in a Ceph cluster. The pool and the user must already exist."""

    pool: str = field(doc="Name of the pool.", min_length=1, max_length=64, pattern=_CEPH_NAME, example="volumes")
    user: str = field(
        doc="The cephx user, without its `client.` prefix.",
        min_length=1,
        max_length=64,
        pattern=_CEPH_NAME,
        rules=(Rule("!self.startsWith('client.')", "leave out the client. prefix: write cinder for client.cinder"),),
        example="cinder",
    )
    monitors: tuple[Monitor, ...] = field(
        doc="Host names or IPv4 addresses of the monitors, each with an optional `:port`. Every name must resolve."
        " IPv6 is not supported.",
        min_items=1,
        max_items=16,
        rules=(
            Rule(
                "self.all(m, !m.matches(':.*:|/'))",
                "write each as host or host:port, such as 10.0.0.1:3300; IPv6 is not supported",
            ),
        ),
        example=["rook-ceph-active-mons.rook-ceph.svc.cluster.local"],
    )
    networks: tuple[Network, ...] = field(
        doc="The IPv4 CIDRs of the monitors and OSDs, for the NetworkPolicy. With Rook, the pod and service networks.",
        min_items=1,
        max_items=64,
        example=["10.244.0.0/16"],
    )
    cluster_name: str = field(
        "ceph", doc="The cluster name, which names the files in /etc/ceph.", max_length=63, pattern=r"^[A-Za-z0-9_-]+$"
    )
    key_secret_ref: NameRef = field(doc="Secret with the output of `ceph auth get-key` under `userKey`.")
