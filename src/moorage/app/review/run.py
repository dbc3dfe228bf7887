"""Read everyone's access from a cloud. Only GET requests are sent."""

from collections.abc import Iterator
from datetime import UTC, datetime
from operator import attrgetter

from openstack.config.cloud_region import CloudRegion

from moorage.app.offboarding.delegated import usable_grants
from moorage.app.offboarding.run import with_system_scope
from moorage.core.errors import InputError
from moorage.core.printable import printable
from moorage.delegation.admin.cloud import SERVICE_TYPE, Cloud
from moorage.keystone.access.api import Api
from moorage.keystone.access.reader import recording
from moorage.keystone.review.collect import admitted_assignments, read_holders, read_structure
from moorage.keystone.review.comparison import compare
from moorage.keystone.review.credentials import credential_rows, grant_rows
from moorage.keystone.review.facts import Facts
from moorage.keystone.review.model import Filters, Review, Row, Source
from moorage.keystone.review.narrowing import resolve
from moorage.keystone.review.reading import Reading
from moorage.keystone.review.roles import Locate, assigned_rows


def review_access(
    region: CloudRegion, delegation_endpoint: str | None, locate: Locate, names: Filters, earlier: Review | None
) -> Review:
    """Review the part of the cloud that `names` select, and compare it with an earlier review."""
    region = with_system_scope(region, Api(region), "reader") or region
    reading = Reading(Api(region))
    date = datetime.now(UTC).date().isoformat()

    with reading.of(*Source):
        reading.expect_system_scope("role assignments and users")
        facts = read_structure(reading)

    filters = resolve(reading, facts, names)
    if earlier and earlier.filters != filters:
        options = " ".join(f"--{name} {id}" for name, id in earlier.filters._asdict().items() if id)
        fix = f"Narrow this one only by {options}" if options else "Leave out --project, --domain, --user and --role"
        raise InputError("--old", "that review covers another part of the cloud", printable(fix))

    facts.assignments = admitted_assignments(facts, filters)
    read_holders(reading, facts, filters)
    rows = [*filter(filters.admit, assigned_rows(facts, locate, date))]

    credentials = credential_rows(reading, facts, rows, filters)
    delegated = (*credentials, *_grants(reading, facts, region, delegation_endpoint))
    rows += (row._replace(first_seen=date) for row in delegated if filters.admit(row))

    rows.sort(key=attrgetter("order"))
    review = Review(reading.api.url, date, rows, reading.gaps, frozenset(reading.unread), filters)
    return compare(review, earlier) if earlier else review


def _grants(reading: Reading, facts: Facts, region: CloudRegion, endpoint: str | None) -> Iterator[Row]:
    with reading.of(Source.GRANT):
        if endpoint or reading.has_service(SERVICE_TYPE):
            with recording(reading.gaps, "grants"):
                yield from grant_rows(reading, facts, usable_grants(Cloud(region, endpoint), {}))
