"""Read everyone's access from a cloud. Only GET requests are sent."""

from collections.abc import Iterator
from operator import attrgetter

from openstack.config.cloud_region import CloudRegion

from moorage import __version__
from moorage.app.offboarding.delegated import usable_grants
from moorage.app.offboarding.run import with_system_scope
from moorage.core.errors import InputError
from moorage.core.printable import printable
from moorage.core.timestamps import format_timestamp, utc_now
from moorage.delegation.admin.cloud import SERVICE_TYPE, Cloud
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import recording
from moorage.keystone.review.collect import admitted_assignments, read_holders, read_structure
from moorage.keystone.review.comparison import compare
from moorage.keystone.review.credentials import credential_rows, grant_rows
from moorage.keystone.review.facts import Facts
from moorage.keystone.review.mapped_groups import mark_mapped_groups
from moorage.keystone.review.model import OWNERS_ROLES, Coverage, Filters, Review, Row, Source
from moorage.keystone.review.narrowing import described, resolve
from moorage.keystone.review.reading import Reading
from moorage.keystone.review.roles import Locate, assigned_rows


def review_access(
    region: CloudRegion,
    delegation_endpoint: str | None,
    locate: Locate,
    names: Filters,
    earlier: Review | None,
    coverage: Coverage,
) -> Review:
    """Review the part of the cloud that `names` select, and compare it with an earlier review."""
    region = with_system_scope(region, Api(region), "reader") or region
    reading = Reading(Api(region))
    now = utc_now()
    date = now.date().isoformat()

    with reading.of(*Source):
        reading.expect_system_scope("role assignments and users")
        facts = read_structure(reading)

    if earlier:
        _check_same_cloud(earlier, reading.api, facts)
    filters = resolve(reading, facts, names, earlier.filters if earlier else Filters())
    if earlier and earlier.filters != filters:
        options = " ".join(f"--{name} {id}" for name, id in earlier.filters._asdict().items() if id)
        fix = f"Narrow this one only by {options}" if options else "Leave out --project, --domain, --user and --role"
        raise InputError("--old", "that review covers another part of the cloud", printable(fix))

    facts.assignments = admitted_assignments(facts, filters)
    read_holders(reading, facts, filters)
    mark_mapped_groups(reading, facts)

    rows: list[Row] = []
    groups: list[Row] = []
    for row in filter(filters._replace(user="").admit, assigned_rows(facts, locate, date)):
        if row.person.is_group:
            groups.append(row)
        elif filters.admit_person(row.person):
            rows.append(row)

    credentials = credential_rows(reading, facts, rows, filters)
    delegated = [*credentials, *_grants(reading, facts, region, delegation_endpoint)]
    rows += (row._replace(first_seen=date) for row in delegated if filters.admit(row))
    rows += (row for row in groups if row.person.state and not filters.user)
    rows.sort(key=attrgetter("order"))

    token = reading.api.access
    coverage = coverage._replace(
        time=format_timestamp(now),
        login=f"{token.username}@{token.user_domain_name}",
        version=__version__,
        narrowed_to=described(facts, filters),
    )
    gaps = [*dict.fromkeys(reading.gaps)]
    review = Review(reading.api.url, date, rows, gaps, frozenset(reading.unread), filters, None, groups, coverage)
    return compare(review, earlier) if earlier else review


def _check_same_cloud(earlier: Review, api: Api, facts: Facts) -> None:
    """A clone has the same IDs at another address, and a new installation has other IDs at the same address."""
    if earlier.url != api.url:
        listed = {f"{url.rstrip('/').removesuffix('/v3')}/v3" for url in api.identity_endpoints()}
        if not listed >= {earlier.url, api.url}:
            why = printable(f"is of the cloud at {earlier.url}, and this one is at {api.url}")
            raise InputError("the earlier review", why, "Name its cloud. If Keystone has moved, correct url in a copy")

    roles = {row.role.id for row in earlier.rows} - {OWNERS_ROLES.id}
    if roles and facts.roles and roles.isdisjoint(facts.roles):
        raise InputError("the earlier review", "has none of this cloud's roles", "Name a review of this cloud")


def _grants(reading: Reading, facts: Facts, region: CloudRegion, endpoint: str | None) -> Iterator[Row]:
    with reading.of(Source.GRANT):
        if endpoint or reading.has_service(SERVICE_TYPE):
            with recording(reading.gaps, "grants"):
                yield from grant_rows(reading, facts, usable_grants(Cloud(region, endpoint), {}))
