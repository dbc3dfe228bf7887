"""The result of validating an object."""

from dataclasses import dataclass

from .fielderror import FieldError


@dataclass(frozen=True, slots=True)
class Verdict:
    """The errors and warnings from validating an object.

    `kept` holds structural errors that ratcheting allowed because the value did not change. `lint` shows them. The API
    server, like kube-apiserver, does not.
    """

    errors: tuple[FieldError, ...] = ()
    warnings: tuple[str, ...] = ()
    kept: tuple[FieldError, ...] = ()

    @property
    def ok(self) -> bool:
        return not self.errors

    def __add__(self, other: Verdict) -> Verdict:
        return Verdict(self.errors + other.errors, self.warnings + other.warnings, self.kept + other.kept)
