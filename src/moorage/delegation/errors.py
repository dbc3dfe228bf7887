"""Errors that the API returns. Messages never contain tokens or other secrets."""

from __future__ import annotations

from typing import Final

from pydantic import ValidationError

from moorage.core.errors import MoorageError

UNKNOWN_DOMAIN: Final = "domain not found; use its ID, not its name"


class ApiError(MoorageError):
    """A refused request, with its HTTP status and a machine-readable code."""

    def __init__(self, status: int, code: str, message: str, *, retry_after: int | None = None) -> None:
        super().__init__(message)
        self.status, self.code, self.retry_after = status, code, retry_after


class Unavailable(ApiError):
    """A dependency failed, so the outcome is unknown. `detail` is logged but not sent to the caller."""

    def __init__(self, dependency: str, detail: str) -> None:
        super().__init__(503, "temporarily_unavailable", f"{dependency} is unavailable; retry later", retry_after=1)
        self.dependency, self.detail = dependency, detail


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
    problems = []
    for item in error.errors(include_input=False)[:5]:
        path = ".".join(str(part)[:64] for part in item["loc"])
        rule = (
            "unknown or read-only; check its spelling or remove it"
            if item["type"] == "extra_forbidden"
            else item["msg"]
        )
        rule = rule.removeprefix("Value error, ")
        problems.append(f"{path}: {rule}" if path else rule)
    return "; ".join(problems)
