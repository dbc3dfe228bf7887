"""Errors that the API returns. Messages never contain tokens or other secrets."""

from collections.abc import Sequence
from typing import Final

from pydantic import ValidationError
from pydantic_core import ErrorDetails

from moorage.core.errors import MoorageError

UNKNOWN_DOMAIN: Final = "domain not found; use its ID, not its name"


class ApiError(MoorageError):
    """A refused request, with its HTTP status and a machine-readable code."""

    def __init__(self, status: int, code: str, message: str, *, retry_after: int | None = None) -> None:
        super().__init__(message)
        self.status = status
        self.code = code
        self.retry_after = retry_after


class Unavailable(ApiError):
    """A dependency failed, so the outcome is unknown. `detail` is logged but not sent to the caller."""

    def __init__(self, dependency: str, detail: str) -> None:
        super().__init__(503, "temporarily_unavailable", f"{dependency} is unavailable; retry later", retry_after=1)
        self.dependency = dependency
        self.detail = detail


class StoreRolledBack(Unavailable):
    """The store has lost acknowledged changes. Retrying does not help, so callers and /readyz get the advice too."""

    def __init__(self, reporters: Sequence[str] = ()) -> None:
        super().__init__(
            "the store",
            "the store was rolled back: it is older than the audit log and may lack revocations. To recover, stop every"
            " node, run `moorage delegation backup`, then `moorage delegation restore` into an empty store with the"
            " audit directory of every node. First see `moorage delegation store status`, in case the report is wrong",
        )
        self.what = self.detail
        if reporters:  # host names and paths are for the operator only
            self.detail += f". Reported by {', '.join(reporters)}"


class WrongClock(Unavailable):
    """This node's clock differs from Keystone's, which is `lead` seconds ahead."""

    def __init__(self, lead: float) -> None:
        difference = f"{abs(lead):.0f} seconds {'behind' if lead > 0 else 'ahead of'}"
        super().__init__("the clock", f"this node's clock is {difference} Keystone's. Synchronize the clocks of both")
        self.what = self.detail


def invalid_request(message: str) -> ApiError:
    return ApiError(400, "invalid_request", message)


def invalid_grant(message: str) -> ApiError:
    return ApiError(400, "invalid_grant", message)


def invalid_client(message: str = "client authentication failed") -> ApiError:
    return ApiError(401, "invalid_client", message)


def forbidden(message: str, code: str = "forbidden") -> ApiError:
    return ApiError(403, code, message)


def not_found(resource: str) -> ApiError:
    """The same error for a missing resource and for one that the caller may not see."""
    return ApiError(404, "not_found", f"{resource} not found")


def describe(error: ValidationError) -> str:
    """List the first few invalid fields and their rules, without the submitted values."""
    items = error.errors(include_input=False)[:5]
    # A list whose items are invalid also counts as too short, which would mislead.
    parents = {item["loc"][:-1] for item in items}
    problems = []
    for item in (item for item in items if not (item["type"] == "too_short" and item["loc"] in parents)):
        path = ".".join(str(part)[:64] for part in item["loc"])
        problems.append(f"{path}: {_rule(item)}" if path else _rule(item))
    return "; ".join(problems)


def _rule(item: ErrorDetails) -> str:
    """Describe a rule in terms of JSON, not of Python."""
    context = item.get("ctx", {})
    if context.get("class_name") == "RoleReference":
        return 'must be an object such as {"name": "member"}'
    rules = {
        "extra_forbidden": "unknown or read-only; check its spelling or remove it",
        "too_short": f"must list at least {context.get('min_length')}, or be left out",
        "too_long": f"must list at most {context.get('max_length')}",
        "tuple_type": "must be a list",
    }
    return rules.get(item["type"], item["msg"].removeprefix("Value error, "))
