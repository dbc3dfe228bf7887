"""Fetch SVIDs from the SPIFFE Workload API. Needs the `spiffe` extra.

No release of the `spiffe` library installs beside all supported OpenStack releases, and generated protobuf code works
with only some versions of protobuf. So this module makes its two calls with grpcio, and reads fields by their numbers
in the SPIFFE standard's workload.proto.
"""

from __future__ import annotations

import base64
import tempfile
import textwrap
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import grpc  # type: ignore[import-untyped]
from google.protobuf import empty_pb2, message, unknown_fields, wrappers_pb2

from moorage_auth.exceptions import Unavailable

SECURITY_HEADER = (("workload.spiffe.io", "true"),)
SVIDS = 1  # in both responses
JWT = 2
CHAIN = 2
KEY = 3
BUNDLE = 4


def jwt_svid(socket: str, audience: str, timeout: float) -> str:
    # The audience is field 1 of the request, as the value is of a StringValue.
    request = wrappers_pb2.StringValue(value=audience).SerializeToString()
    with _channel(socket) as channel:
        fetch = channel.unary_unary("/SpiffeWorkloadAPI/FetchJWTSVID")
        response = fetch(request, timeout=timeout, metadata=SECURITY_HEADER)
        return _field(_field(response, SVIDS), JWT).decode("ascii")


@contextmanager
def x509_files(socket: str, timeout: float) -> Iterator[tuple[str, str, str]]:
    """Yield the paths of certificate, key and bundle in a private directory, since `ssl` loads keys only from files."""
    with _channel(socket) as channel:
        fetch = channel.unary_stream("/SpiffeWorkloadAPI/FetchX509SVID")
        svid = _field(next(fetch(b"", timeout=timeout, metadata=SECURITY_HEADER), b""), SVIDS)
        texts = (
            _certificates(_field(svid, CHAIN)),
            _pem("PRIVATE KEY", _field(svid, KEY)),
            _certificates(_field(svid, BUNDLE)),
        )
    with tempfile.TemporaryDirectory(prefix="svid-") as folder:
        cert, key, authorities = paths = [Path(folder, name) for name in ("svid.pem", "svid.key", "bundle.pem")]
        for path, text in zip(paths, texts):
            path.touch(0o600)
            path.write_text(text, encoding="ascii")
        yield str(cert), str(key), str(authorities)


@contextmanager
def _channel(socket: str) -> Iterator[grpc.Channel]:
    problem = f"Cannot get an SVID from {socket}"
    if not socket.startswith("unix:"):
        raise Unavailable(f"{problem}: only Unix sockets are supported; use a unix:// address")
    try:
        # A shared subchannel would remember a failed connection after the agent is back.
        options = [("grpc.use_local_subchannel_pool", 1), ("grpc.default_authority", "localhost")]
        with grpc.insecure_channel(socket, options) as channel:
            yield channel
    except grpc.RpcError as error:
        raise Unavailable(f"{problem}; check the agent and its entries: {error.details()}") from None
    except (message.DecodeError, ValueError):
        raise Unavailable(f"{problem}: the response is incomplete or malformed; check the address") from None


def _field(encoded: bytes, number: int) -> bytes:
    """The first value of a required field. Among several SVIDs, the first is the default."""
    for field in unknown_fields.UnknownFieldSet(empty_pb2.Empty.FromString(encoded)):
        if field.field_number == number and isinstance(field.data, bytes) and field.data:
            return field.data
    raise ValueError(f"field {number} is missing")


def _certificates(der: bytes) -> str:
    """Convert concatenated DER certificates to PEM."""
    blocks = []
    while der:
        # After the tag, one byte gives the size of the length. No certificate is small enough for the short form.
        _, size = der[:2]
        header = 2 + (size & 0x7F)
        end = header + int.from_bytes(der[2:header], "big")
        if end > len(der):
            raise ValueError("truncated certificate")
        blocks.append(_pem("CERTIFICATE", der[:end]))
        der = der[end:]
    return "".join(blocks)


def _pem(label: str, der: bytes) -> str:
    body = textwrap.fill(base64.b64encode(der).decode(), 64)
    return f"-----BEGIN {label}-----\n{body}\n-----END {label}-----\n"
