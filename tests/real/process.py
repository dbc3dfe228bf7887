"""Child processes, shared with the demos."""

from moorage.demo.servers.process import TICK, Command, NotReady, Process, poll, running

__all__ = ["TICK", "Command", "NotReady", "Process", "poll", "running"]
