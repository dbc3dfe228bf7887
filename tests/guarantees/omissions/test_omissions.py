"""No omission or deletion gives access or loses data. The package's docstring explains how to add a kind or a field."""

from pprint import pformat

import pytest
from tests.conformance.edits.paths import spec_schema

from moorage.app.systems import KINDS

from . import delegation, identity_backends, pocketid, projects, services
from .fields import covers, declared_fields, omissions, written_fields

MODULES = (delegation, identity_backends, pocketid, projects, services)
EXAMPLES = [example for module in MODULES for example in module.EXAMPLES]
UNJUDGED = {kind: reasons for module in MODULES for kind, reasons in module.UNJUDGED.items()}


@pytest.mark.parametrize("kind", KINDS, ids=lambda kind: kind.kind)
def test_every_field_is_judged_or_listed_with_a_reason(kind):
    examples = [example for example in EXAMPLES if example.kind is kind]
    assert examples, "add an Example for this kind"

    judged = {path for example in examples for path in written_fields(example.spec)}
    others = [path for path in declared_fields(spec_schema(kind.crd())) if path not in judged]
    listed = " ".join(UNJUDGED.get(kind.kind, {}).values()).split()

    unclassified = [path for path in others if not any(covers(entry, path) for entry in listed)]
    assert not unclassified, f"set these in an example, or list them in UNJUDGED: {' '.join(unclassified)}"

    outdated = [entry for entry in listed if not any(covers(entry, path) for path in others)]
    assert not outdated, f"remove these from UNJUDGED: {' '.join(outdated)}"


@pytest.mark.timeout(3600)
@pytest.mark.parametrize("example_class", [pytest.param(item, marks=item.marks, id=item.__name__) for item in EXAMPLES])
async def test_omissions_and_deletion_give_no_access_and_lose_no_data(example_class, tmp_path):
    async with example_class.open(tmp_path) as example:
        access = await example.access()
        data = await example.data()
        assert access, "the working manifest admits nobody"

        gains = {}
        for path, spec in omissions(example.spec):
            if not await example.apply(spec):
                continue

            if gained := await example.access() - access:
                gains[path] = gained

            await check_restored(example, access, data, f"omitting {path}")

        assert gains.keys() == example.widens.keys(), pformat(gains)

        await example.delete()
        assert await example.access() == example.outlives_deletion
        await check_restored(example, access, data, "the deletion")


async def check_restored(example, access, data, change):
    """The data is compared after the revert, because an omission may hide it without destroying it."""
    await example.restore()
    assert await example.access() == access, f"the access differs after reverting {change}"
    assert await example.data() == data, f"data was lost by {change}"
