"""Run `moorage keystone review`, and build rows for the tests of its reports."""

import json

from tests.cli.runner import run_moorage
from tests.keystone.audit.running import environment

from moorage.core.timestamps import utc_now
from moorage.keystone.review.model import Person, Place, Review, Role, Row, Source

ALICE = Person("1", "alice", "corp")
OPTICS = Place("project", "2", "optics", "corp")
MEMBER = Row(ALICE, Role("3", "member"), OPTICS, Source.GROUP, "staff@corp", first_seen="earlier")
ADMIN = MEMBER._replace(role=Role("5", "admin"))
GUEST = MEMBER._replace(person=ALICE._replace(kind="guest"), source=Source.MAPPED_GROUP)


def of_group(state, row=MEMBER):
    return row._replace(person=Person("7", "staff", "corp", "group", state))


def review_of(*rows, **fields):
    return Review("https://cloud.test/v3", utc_now().date().isoformat(), [*rows], **fields)


def run_as(folder, variables, *args):
    return run_moorage(args, folder, env=environment(folder, variables))


def run(folder, variables, *args):
    return run_as(folder, variables, "keystone", "review", *args)


def report(folder, variables, *args, status=0):
    done = run(folder, variables, "-o", "json", *args)
    assert done.returncode == status, done.stderr
    return json.loads(done.stdout)


def named(rows):
    return {(row["person"]["name"], row["role"]["name"], row["scope"]["name"], row["source"]) for row in rows}
