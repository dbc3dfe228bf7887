"""The commands' watch helpers, from whichever source a benchmark runs on."""

try:
    from moorage.app.wait.watch import objects, until
except ModuleNotFoundError:  # releases up to 0.7
    from moorage.app.waiting import objects, until

__all__ = ["objects", "until"]
