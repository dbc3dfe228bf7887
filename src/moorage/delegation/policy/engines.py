"""Evaluate policy with oslo.policy in process, or with Open Policy Agent over REST."""

from abc import ABC, abstractmethod
from pathlib import Path

import aiohttp
from oslo_config import cfg
from oslo_policy import policy

from moorage.core.errors import InputError
from moorage.core.meta import JsonObject
from moorage.delegation.errors import Unavailable, forbidden
from moorage.delegation.identity.caller import AuthType, Caller
from moorage.process.files import MEDIUM_FILE, FileTooLarge, read_failure, read_limited_text

from .rules import ACTIONS, BUILDING_BLOCKS, credentials, without_empty


class Policy(ABC):
    @abstractmethod
    async def allows(self, action: str, caller: Caller, target: JsonObject) -> bool: ...

    async def enforce(self, action: str, caller: Caller, target: JsonObject) -> None:
        if not await self.allows(action, caller, target):
            needs_system = ACTIONS[action].startswith("rule:system_")
            hint = "; use an administrator's system-scoped token" if needs_system else ""
            raise forbidden(f"policy does not allow {action}{hint}")

    async def enforce_change(self, action: str, caller: Caller, target: JsonObject) -> None:
        """Like `enforce`, but refuse restricted and delegated tokens whatever the policy says."""
        await self.enforce(action, caller, target)
        if caller.auth_type not in (AuthType.PLAIN, AuthType.APP_CRED, AuthType.SVID):
            fix = "log in as the user, or use the service's SVID" if caller.client_id else "log in as the user"
            raise forbidden(f"a token of type {caller.auth_type} cannot do this; {fix}", "delegated_chain")


class OsloPolicy(Policy):
    def __init__(self, overrides: Path | None) -> None:
        rules = BUILDING_BLOCKS | ACTIONS | (_read_overrides(overrides) if overrides else {})
        conf = cfg.ConfigOpts()
        conf([], default_config_files=[], default_config_dirs=[], use_env=False)
        self._enforcer = policy.Enforcer(
            conf, policy_file="unused", rules=policy.Rules.from_dict(rules), use_conf=False
        )
        try:
            self._enforcer.check_rules(raise_on_violation=True)
        except policy.InvalidDefinitionError as error:
            raise InputError("policy.file", str(error), "Remove undefined and circular rule references") from None

    async def allows(self, action: str, caller: Caller, target: JsonObject) -> bool:
        return bool(self._enforcer.enforce(action, without_empty(target), credentials(caller)))


def _read_overrides(path: Path) -> dict[str, str]:
    try:
        rules: object = policy.parse_file_contents(read_limited_text(path, MEDIUM_FILE))
    except FileTooLarge as error:
        raise InputError("policy.file", read_failure(error), "Check that it is the right file") from None
    except OSError, ValueError, RecursionError:
        rules = None
    if not isinstance(rules, dict) or not all(isinstance(item, str) for pair in rules.items() for item in pair):
        raise InputError("policy.file", "must be YAML that maps rule names to strings", "Quote each rule")
    # A misspelled action would silently leave the more permissive default in place.
    if unknown := [name for name in rules if ":" in name and name not in ACTIONS]:
        raise InputError("policy.file", f"unknown action {unknown[0]}", f"Use one of {', '.join(ACTIONS)}")
    return rules


class OpaPolicy(Policy):
    def __init__(self, url: str, session: aiohttp.ClientSession) -> None:
        self._url = f"{url}/v1/data/moorage/delegation/allow"
        self._session = session

    async def allows(self, action: str, caller: Caller, target: JsonObject) -> bool:
        query = {"input": {"action": action, "credentials": credentials(caller), "target": without_empty(target)}}
        try:
            async with self._session.post(self._url, json=query, allow_redirects=False) as response:
                body = await response.json() if response.status == 200 else None
        except (aiohttp.ClientError, TimeoutError, ValueError) as error:
            raise Unavailable("the policy engine", f"policy.opa_url: {type(error).__name__}") from None
        if not isinstance(body, dict) or not isinstance(body.get("result"), bool):
            raise Unavailable("the policy engine", "policy.opa_url: no decision; load delegation.rego into OPA")
        return bool(body["result"])
