"""Let a command finish after the reader of its output has gone, as in `moorage apply | head`.

Later output is discarded, so the command does all of its work and exits with its own status.
"""

import io
import os
import stat
import sys
from typing import TYPE_CHECKING, TextIO

if TYPE_CHECKING:
    from _typeshed import ReadableBuffer


class _Pipe(io.FileIO):
    has_reader = True

    def write(self, data: ReadableBuffer, /) -> int:
        try:
            return super().write(data)
        except BrokenPipeError, ConnectionResetError:  # some shells use sockets as pipes
            self.has_reader = False
            return memoryview(data).nbytes


def tolerate_closed_pipes() -> None:
    sys.stdout = _tolerant(sys.stdout)
    sys.stderr = _tolerant(sys.stderr)


def output_is_closed() -> bool:
    """Whether a write to standard output found no reader. A command that prints without end must then stop."""
    pipe = getattr(getattr(sys.stdout, "buffer", None), "raw", None)
    return isinstance(pipe, _Pipe) and not pipe.has_reader


def _tolerant(stream: TextIO) -> TextIO:
    if not _is_pipe(stream):
        return stream

    stream.flush()
    pipe = _Pipe(stream.fileno(), "w", closefd=False)
    return io.TextIOWrapper(io.BufferedWriter(pipe), stream.encoding, stream.errors, line_buffering=True)


def _is_pipe(stream: TextIO) -> bool:
    try:
        mode = os.fstat(stream.fileno()).st_mode
    except AttributeError, OSError:  # the caller closed the stream, or replaced it with one in memory
        return False
    return stat.S_ISFIFO(mode) or stat.S_ISSOCK(mode)
