"""List each project's use of Cinder, Nova and Neutron against its limits."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from html import escape
from typing import Final, NamedTuple

from openstack.config.cloud_region import CloudRegion

from moorage.app.state.cloud import Cloud as Reader
from moorage.core.meta import JsonObject
from moorage.keystone.project.cloud import Cloud
from moorage.keystone.project.services.quotas import APIS, read_defaults, read_usage
from moorage.keystone.project.services.state import UNLIMITED
from moorage.keystone.types.project import Service
from moorage.openstack.audit.findings import Gap
from moorage.openstack.identity.catalog import Endpoint
from moorage.openstack.identity.errors import IdentityError
from moorage.openstack.identity.projects import Project

from .read_only_cloud import endpoints_of, read_only_cloud

HEADER: Final = ("PROJECT", "SERVICE", "REGION", "QUOTA", "USED", "LIMIT", "PERCENT")


class Use(NamedTuple):
    project: str
    project_id: str
    service: str
    region: str
    quota: str
    used: int
    limit: int

    @property
    def percent(self) -> float | None:
        """None if there is no limit. Any use of a limit of 0 counts as full."""
        if self.limit == UNLIMITED:
            return None
        return 100 * self.used / self.limit if self.limit else 100 * min(self.used, 1)

    @property
    def cells(self) -> tuple[str, ...]:
        limit, percent = ("unlimited", "") if self.percent is None else (str(self.limit), f"{self.percent:.0f}")
        return self.project, self.service, self.region, self.quota, str(self.used), limit, percent


@dataclass
class QuotaReport:
    url: str
    above: float | None
    projects: int = 0
    rows: list[Use] = field(default_factory=list)
    gaps: list[Gap] = field(default_factory=list)

    @property
    def summary(self) -> str:
        which = "are in use or differ from the default" if self.above is None else f"are used to over {self.above:g}%"
        text = f"{self.url}: {len(self.rows)} limits of {self.projects} projects {which}"
        return f"{text}; the report is incomplete" if self.gaps else text

    def to_wire(self) -> JsonObject:
        names = ("project", "projectID", "service", "region", "quota", "used", "limit", "percent")
        rows = [dict(zip(names, (*row, row.percent), strict=True)) for row in self.rows]
        return {"url": self.url, "above": self.above, "rows": rows, "notSeen": [gap._asdict() for gap in self.gaps]}

    def html_lines(self) -> Iterator[str]:
        """Yield a page without a script, which loads nothing else."""
        yield '<!doctype html><html lang="en"><meta charset="utf-8"><title>Quotas</title>'
        yield "<style>body { font-family: sans-serif } th, td { padding: 0.2em 0.8em; text-align: left }</style>"
        yield f"<h1>Quotas</h1><p>{escape(self.summary)}</p>"
        yield from (f"<p>Not seen: {escape(gap.object)}: {escape(gap.reason)}</p>" for gap in self.gaps)

        yield f"<table><thead><tr>{''.join(f'<th>{name}</th>' for name in HEADER)}</tr></thead>"
        yield from (f"<tr>{''.join(f'<td>{escape(cell)}</td>' for cell in row.cells)}</tr>" for row in self.rows)
        yield "</table></html>"


async def read_use(region: CloudRegion, above: float | None) -> QuotaReport:
    """Return the fullest limits first. Raises IdentityError if Keystone fails."""
    reader = Reader(region)
    async with read_only_cloud(reader) as cloud:
        domains = {item["id"]: item["name"] for item in await cloud.identity.pages("/domains", "domains", {})}
        projects = {
            f"{item.name}@{domains.get(item.domain_id)}": item for item in await cloud.identity.projects.search()
        }
        report = QuotaReport(reader.url, above, len(projects))

        for service in APIS:
            for endpoint in await endpoints_of(service, cloud, region):
                try:
                    await _add_rows(report, cloud, service, endpoint, projects)
                except IdentityError as error:
                    report.gaps.append(Gap("failed", str(endpoint), error.why))

    report.rows.sort(key=lambda row: (-(row.percent or 0), row))
    return report


async def _add_rows(
    report: QuotaReport, cloud: Cloud, service: Service, endpoint: Endpoint, projects: dict[str, Project]
) -> None:
    defaults = await read_defaults(cloud, service, endpoint)
    for name, project in projects.items():
        limits, used = await read_usage(cloud, APIS[service], endpoint, project.id)

        rows = (Use(name, project.id, service, endpoint.region, key, used[key], limits[key]) for key in limits)
        if report.above is None:
            report.rows += (row for row in rows if row.used or row.limit != defaults.get(row.quota, row.limit))
        else:
            report.rows += (row for row in rows if (row.percent or 0) > report.above)
