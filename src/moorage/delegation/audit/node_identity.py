"""Identify a node to the other nodes and to the operator."""

import asyncio
import hashlib
import socket
from pathlib import Path
from typing import NamedTuple, Self

from moorage.delegation.errors import Unavailable

from . import index


class NodeIdentity(NamedTuple):
    """Neither part is unique: a clone has its original's ID, and a replacement has its predecessor's place."""

    id: str
    place: str
    """`host:directory`."""

    @classmethod
    async def of_directory(cls, directory: Path) -> Self:
        try:
            node_id, _ = await asyncio.to_thread(index.append, directory)
        except OSError as error:
            raise Unavailable("the audit log", str(error)) from None
        return cls(node_id, f"{socket.gethostname()}:{directory}")

    @property
    def name(self) -> str:
        """The name that commands show and take. The letter keeps YAML from reading it as a number."""
        return "n" + hashlib.sha256(f"{self.id} {self.place}".encode()).hexdigest()[:8]

    def __str__(self) -> str:
        return f"node {self.name} ({self.place})"
