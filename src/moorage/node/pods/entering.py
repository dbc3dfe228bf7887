"""A standalone script that runs a command inside a running sandbox, for exec probes and hooks.

Arguments: PID, start ticks, UID, GID, working directory, command. It runs under `python -I -S`, so it can import only
the standard library. Capabilities gained by joining the namespaces are dropped before the command starts.
"""

import contextlib
import ctypes
import fcntl
import os
import sys

_SPACES = ("mnt", "pid", "ipc", "uts", "cgroup")
_NS_GET_USERNS = 0xB701
_PR_CAPBSET_DROP, _PR_SET_NO_NEW_PRIVS = 24, 38
_LAST_CAPABILITY = 63
_NOT_FOUND, _NOT_STARTED = 127, 126
_libc = ctypes.CDLL(None, use_errno=True)


def main() -> int:
    pid, ticks, uid, gid = map(int, sys.argv[1:5])
    folder, command = sys.argv[5], sys.argv[6:]
    spaces = {name: os.open(f"/proc/{pid}/ns/{name}", os.O_RDONLY) for name in ("user", *_SPACES)}
    with open(f"/proc/{pid}/stat", "rb") as stat:
        if int(stat.read().rpartition(b")")[2].split()[19]) != ticks:
            raise OSError(0, "the container does not run")
    if os.geteuid() == 0:
        os.setgroups([])
    _enter(spaces)
    child = os.fork()
    if child == 0:
        _command(uid, gid, folder, command)
    return os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]) % 256


def _enter(spaces: dict[str, int]) -> None:
    """Join the user namespace that owns the mounts, the other namespaces, and then the process's user namespace."""
    owner = fcntl.ioctl(spaces["mnt"], _NS_GET_USERNS)
    _join(owner)
    for name in _SPACES:
        _join(spaces[name])
    if os.fstat(owner).st_ino != os.fstat(spaces["user"]).st_ino:
        _join(spaces["user"])
    for descriptor in (owner, *spaces.values()):
        os.close(descriptor)


def _join(descriptor: int) -> None:
    if _libc.setns(descriptor, 0) != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()), "setns")


def _command(uid: int, gid: int, folder: str, command: list[str]) -> None:
    try:
        for number in range(_LAST_CAPABILITY + 1):
            _libc.prctl(_PR_CAPBSET_DROP, number, 0, 0, 0)
        _libc.prctl(_PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0)
        os.setresgid(gid, gid, gid)
        os.setresuid(uid, uid, uid)
        os.umask(0o022)
        with contextlib.suppress(OSError):
            os.chdir(folder)
        _become(command)
    except FileNotFoundError:
        os.write(2, f"exec: {command[0]!r}: no such file or directory\n".encode())
        os._exit(_NOT_FOUND)
    except OSError as error:
        os.write(2, f"exec: {command[0]!r}: {error.strerror}\n".encode())
    os._exit(_NOT_STARTED)


def _become(command: list[str]) -> None:
    """Exec the command, searching PATH. `os.execvp` imports a module, which fails inside the container's root."""
    places = [""] if "/" in command[0] else [f"{place}/" for place in os.environ.get("PATH", os.defpath).split(":")]
    refusal: OSError = FileNotFoundError()
    for place in places:
        try:
            os.execv(f"{place}{command[0]}", command)  # noqa: S606 - no shell is wanted
        except FileNotFoundError, NotADirectoryError:
            continue
        except OSError as error:
            refusal = error
    raise refusal


if __name__ == "__main__":
    try:
        sys.exit(main())
    except OSError as error:
        sys.exit(f"cannot enter the container: {error.strerror}")
