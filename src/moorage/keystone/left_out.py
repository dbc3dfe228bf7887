"""How a Keystone's condition tells of a backend that it leaves out, and how that backend reads it. Pure.

Only the Keystone sees all its backends together, so only it knows that their trust or their sizes do not go together.
"""

from __future__ import annotations

from itertools import accumulate


def entry(name: str, why: str) -> str:
    """One backend in the message of IdentityBackendsReady; entries are parted by `; `."""
    return f"{name} ({why})"


def domain_not_ready(domain: str) -> str:
    """Why every new backend is left out at first."""
    return f'domain "{domain}" is not ready'


def cause(message: str, name: str, domain: str) -> str:
    """Why that message leaves the backend out; "" when it does not say, or blames the domain, of which the backend has later news."""
    rest = message.partition(f"backends: {name} (")[2] or message.partition(f"); {name} (")[2]
    depths = accumulate((char == "(") - (char == ")") for char in rest)
    why = rest[: next((at for at, depth in enumerate(depths) if depth < 0), 0)]
    return "" if why == domain_not_ready(domain) else why
