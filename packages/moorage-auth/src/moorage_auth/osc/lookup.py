"""Turn the name or ID in a command's argument into an ID.

Most users may not search Keystone, and a deleted user or project is no longer in it. The caller's own login and the
grants that they can see are therefore searched too. An ID always takes priority, since anything can be named like one.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from functools import cached_property
from typing import Any, NamedTuple
from urllib.parse import quote

from keystoneauth1.access import AccessInfo
from keystoneauth1.exceptions import BadRequest, Forbidden, InvalidResponse, NotFound
from keystoneauth1.identity import BaseIdentityPlugin
from keystoneauth1.session import Session
from requests import Response

Json = dict[str, Any]
Listing = Callable[[str, str, Json], Iterable[Json]]
"""Lists from the delegation API, given the response's member, the path after /v4, and the query."""

_ID = re.compile(r"[0-9a-f]{64}|[0-9a-f]{8}(-?[0-9a-f]{4}){3}-?[0-9a-f]{12}")
_CHECK = "Check it, or use the ID or an administrator's login"
_ID_FILTERS = {"user": "grantor_user_id", "project": "project_id", "domain": "domain_id"}


class Unresolved(Exception):
    def __init__(self, option: str, problem: str, fix: str) -> None:
        super().__init__(f"{option}: {problem}. {fix}.")
        self.option = option
        self.problem = problem
        self.fix = fix


class Unknown(Unresolved):
    """Nothing matches, as opposed to several things."""


class _Match(NamedTuple):
    id: str
    domain_id: str


def looks_like_id(text: str) -> bool:
    return bool(_ID.fullmatch(text))


def only_match(option: str, kind: str, text: str, ids: Iterable[str], fix: str = _CHECK) -> str:
    """Return the only ID, or raise if there are several or none. `fix` is the advice if there is none."""
    found = sorted(set(ids))
    if not found:
        raise Unknown(option, f"no {kind} that you can see has the name or ID {text!r}", fix)
    if len(found) > 1:
        raise Unresolved(option, f"several {kind}s are named {text!r}", f"Use one of these IDs: {', '.join(found)}")
    return found[0]


class Lookup:
    """Resolves names with the caller's own login.

    Args:
        send: sends a request to Keystone, and raises NotFound only for Keystone's own 404.
        grants: the query for the grants to search. Leave it out when giving access: their names can be outdated.
    """

    def __init__(
        self, session: Session, send: Callable[..., Response], listing: Listing, grants: Json | None = None
    ) -> None:
        self._session = session
        self._send = send
        self._listing = listing
        self._grant_query = grants
        self.warnings: list[str] = []

    def for_filter(self, find: Callable[[str, str], str], option: str, text: str) -> str:
        """Resolve the value of a filter with `find`, but only warn about an unknown ID.

        It may be the ID of something deleted, whose grants a script lists to confirm that none is left.
        """
        try:
            return find(option, text)
        except Unknown as unknown:
            if not looks_like_id(text) or self._is_user_or_project(text):
                raise
            self.warnings.append(f"{option}: {unknown.problem}")
            return text

    def user(self, option: str, text: str) -> str:
        return self._find(option, "user", text)

    def project(self, option: str, text: str) -> str:
        return self._find(option, "project", text)

    def domain(self, option: str, text: str) -> str:
        return self._find(option, "domain", text)

    def service(self, option: str, text: str) -> str:
        """Take a client ID or a display name, or from an administrator also the name of a registration."""
        listed = self._listing("delegatable_services", "delegatable-services", {})
        offered = {service["client_id"]: service["display_name"] for service in listed}
        if text in offered or self._has_grant(grantee_client_id=text):
            return text

        names = [*offered.items(), *self._grantee_names(text)]
        if all(name != text for _, name in names):
            names += self._registered_names()

        if looks_like_id(text):
            ids = [id for id, _ in names if id == text]
        else:
            ids = [id for id, name in names if name == text] or [id for id, name in names if _same(name, text)]

        choices = ", ".join(f"{name} ({id})" for id, name in offered.items())
        fix = f"Choose from {choices}" if choices else "Register one with `moorage delegation client create`"
        return only_match(option, "service", text, ids, fix)

    def workload(self, text: str, project: str | None, default_project_id: str | None) -> tuple[str | None, str]:
        """Take the values of --workload, which is NAME or PROJECT/NAME, and --project. Return a project ID and NAME."""
        prefix, _, name = text.rpartition("/")
        project_ids = {self.project("--workload", prefix)} if prefix else set()
        if project is not None:
            project_ids.add(self.project("--project", project))
        if len(project_ids) > 1:
            raise Unresolved("--workload", "names another project than --project", "Leave one of them out")

        return next(iter(project_ids), default_project_id), name

    def check_workload(self, project_id: str | None, name: str) -> None:
        """Refuse an empty workload name, and warn if the user can see no grant of the workload.

        A workload exists only through its grants, so a misspelled name looks like one that has none.
        """
        if not name:
            raise Unresolved("--workload", "is empty", "Give a name")
        if not self._has_grant(workload=name, project_id=project_id):
            where = f" on project {project_id}" if project_id else ""
            self.warnings.append(f"--workload: you can see no grant of {name!r}{where}. List all grants for the names")

    def _is_user_or_project(self, id: str) -> bool:
        for collection in ("users", "projects"):
            with suppress(BadRequest, Forbidden, NotFound):
                return bool(self._read(f"{collection}/{id}"))
        return False

    def _find(self, option: str, kind: str, text: str) -> str:
        if not text:
            raise Unresolved(option, "is empty", "Give a name or an ID")
        if self._has_grant(**{_ID_FILTERS[kind]: text}):
            return text

        try:
            return str(self._read(f"{kind}s/{quote(text, safe='')}")[kind]["id"])
        except (BadRequest, NotFound, KeyError):
            may_be_id = False
        except Forbidden:
            may_be_id = looks_like_id(text) or (kind, text) == ("domain", "default")

        ids = self._domain_ids(text) if kind == "domain" else self._ids_by_name(kind, text)
        if may_be_id and not ids:
            return text
        return only_match(option, kind, text, ids)

    def _ids_by_name(self, kind: str, text: str) -> list[str]:
        """The IDs of the objects of this kind that are named `text`.

        `NAME@DOMAIN` selects a domain, but a name can also be an email address.
        """
        name, _, domain = text.rpartition("@")
        domain_ids = self._domain_ids(domain) if name else []
        if domain_ids:
            # Another domain's directory may be down, so it is not searched.
            in_domain = [match.id for match in self._named(kind, name, domain_ids) if match.domain_id in domain_ids]
            if in_domain:
                return [*in_domain, *(match.id for match in self._named(kind, text, domain_ids))]

        return [match.id for match in self._named(kind, text, self._domains)]

    def _named(self, kind: str, name: str, domain_ids: Iterable[str]) -> list[_Match]:
        if kind == "project":
            items = [*self._search("projects", name=name), *self._search("auth/projects")]
            grants = self._grants(project_name=name)
            matches = [_Match(grant["target"]["project_id"], grant["project_domain_id"]) for grant in grants]
        else:
            # With domain-specific drivers, Keystone searches only one domain per request.
            items = [user for id in domain_ids for user in self._search("users", name=name, domain_id=id)]
            matches = [
                _Match(grant["grantor_user_id"], grant["domain_id"]) for grant in self._grants(grantor_name=name)
            ]
            if login := self._login:
                items.append({"id": login.user_id, "name": login.username, "domain_id": login.user_domain_id})

        return matches + [_Match(item["id"], item["domain_id"]) for item in items if _same(item["name"], name)]

    def _domain_ids(self, text: str) -> list[str]:
        return [text] if text in self._domains else [id for id, name in self._domains.items() if _same(name, text)]

    @cached_property
    def _domains(self) -> Mapping[str, str | None]:
        names = {domain["id"]: domain["name"] for domain in self._search("domains")}
        if login := self._login:
            names[login.user_domain_id] = login.user_domain_name
            names[login.project_domain_id] = login.project_domain_name
        return {id: name for id, name in names.items() if id}

    def _grantee_names(self, name: str) -> Iterable[tuple[str, str | None]]:
        """Yield the client ID and name of each service that has a visible grant under this name.

        Unlike the delegatable services, these include disabled ones.
        """
        for grant in self._grants(grantee_name=name):
            if client_id := grant["grantee"].get("client_id"):
                yield client_id, grant["grantee_name"]

    def _registered_names(self) -> Iterable[tuple[str, str | None]]:
        if not (self._login and self._login.system_scoped):
            return

        for domain_id in self._domains:
            with suppress(Forbidden):
                for client in self._listing("oauth2_clients", f"oauth2/{domain_id}/clients", {}):
                    yield client["client_id"], client["provider_id"]
                    yield client["client_id"], (client["delegation"] or {}).get("display_name")

    def _has_grant(self, **filters: str | None) -> bool:
        return any(self._grants(**filters))

    def _grants(self, **filters: str | None) -> Iterable[Json]:
        if self._grant_query is not None:
            with suppress(BadRequest):  # the text cannot be such an ID, or an older service lacks the filter
                yield from self._listing("service_grants", "service-grants", self._grant_query | filters)

    @cached_property
    def _login(self) -> AccessInfo | None:
        auth = self._session.auth
        return auth.get_access(self._session) if isinstance(auth, BaseIdentityPlugin) else None

    def _search(self, path: str, **query: str) -> list[Json]:
        try:
            body = self._read(path, **query)
        except (BadRequest, Forbidden):
            return []

        items: list[Json] = body[path.rpartition("/")[2]]
        if items and body.get("links", {}).get("next"):
            return items + self._search(path, **query | {"marker": items[-1]["id"]})
        return items

    def _read(self, path: str, **query: str) -> Json:
        auth_url = getattr(self._session.auth, "auth_url", None)
        if not auth_url:  # the caller has only a token and the delegation service's address
            raise Forbidden

        # A redirect would carry the token to another server.
        url = f"{auth_url.rstrip('/').removesuffix('/v3')}/v3/{path}"
        response = self._send(url, "GET", params=query, redirect=False)
        try:
            return dict(response.json())
        except (TypeError, ValueError):
            raise InvalidResponse(response) from None


def _same(name: str | None, text: str) -> bool:
    return name is not None and name.casefold() == text.casefold()
