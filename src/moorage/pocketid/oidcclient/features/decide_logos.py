"""The policy of logos, each side by itself: ours only while a URL resolves, deleted only where we put it.

Enters: a snapshot. Leaves: the next plan, or None. Pure. A logo is cosmetic: a URL that Pocket-ID refuses is remembered for a day and fails
nothing. Source: seed 004, Logos; spec/pocketid.md 3.7.
"""

from __future__ import annotations

from typing import Final

from moorage.pocketid.oidcclient.plans import DeleteLogo, Part, PushLogo, Side
from moorage.pocketid.oidcclient.rule import Answer, Rule, worked
from moorage.pocketid.oidcclient.state import ClientState
from moorage.pocketid.rest.models import Client
from moorage.pocketid.types.client_access import Logo

SIDES: Final[tuple[Side, ...]] = ("light", "dark")
_LOGO: Final = Logo()
_PLACE: Final = "{{name}}"


def resolved(state: ClientState, side: Side) -> str:
    """The URL of a side: deprecated field as it is, own template, the operator's template; "" when there is none."""
    spec, logo = state.client.spec, state.client.spec.logo or _LOGO
    as_is, own, default = {
        "light": (spec.logo_url, logo.logo_url, state.settings.light_logo),
        "dark": (spec.dark_logo_url, logo.dark_logo_url, state.settings.dark_logo),
    }[side]
    if as_is:
        return as_is
    generates = state.settings.autogenerate_logos if logo.auto_generate is None else logo.auto_generate
    template = own or (default if generates else "")
    return template.replace(_PLACE, logo.name_override or state.client.metadata.name)


def logos_are_current(state: ClientState) -> Answer:
    """The next side that is not as it should be."""
    client = state.found
    if client is None:
        return None
    return next((plan for side in SIDES if (plan := _side(state, client, side)) is not None), None)


def _side(state: ClientState, client: Client, side: Side) -> PushLogo | DeleteLogo | None:
    url, applied = resolved(state, side), state.applied(side) or ""
    has = client.has_logo if side == "light" else client.has_dark_logo
    if not url or (url in state.refused_logos and applied != url):
        return DeleteLogo(side) if applied else None
    if url == applied and (has or url in state.refused_logos):
        return None
    plan = PushLogo(side, url)
    return None if plan in state.done else plan


LOGO_RULES: Final[tuple[Rule, ...]] = (worked(Part.LOGOS), logos_are_current)
