"""Check that a client, user, group or API works: its server is up, and has it as declared."""

from typing import Final

from moorage.core.health import Check, Result, Verdict, pending

from .binding import InstanceBinding

_NAME: Final = "Registration"
_MATCHES: Final = (Check(_NAME, Result.PASSED, "Reconciled"),)


def checks_of(binding: InstanceBinding, *, matches: bool) -> tuple[Check, ...]:
    """The health checks of a resource, derived from the state of its instance.

    `matches` means that this reconcile found the object as declared.
    """
    instance = binding.info
    if instance is None:
        return ()

    command = f"moorage status PocketIDInstance {instance.key.name} -n {instance.key.namespace}"
    if instance.is_down:
        message = f"PocketIDInstance {instance.key} does not respond"
        return (Check(_NAME, Result.FAILED, "InstanceFailing", message, next_command=command),)
    if instance.version and not instance.version.is_supported:
        message = f"PocketIDInstance {instance.key} runs the unsupported version {instance.version.text}"
        return (Check(_NAME, Result.UNTESTABLE, "UnsupportedVersion", message, next_command=command),)

    if matches:
        return _MATCHES

    is_outage_unconfirmed = not instance.ready and instance.verdict is Verdict.WORKING
    return (pending(_NAME),) if is_outage_unconfirmed else ()
