"""Compare the audit's findings with the model."""

import json

from tests.e2e.cinder.backup_model.storage import backend_of, image_of
from tests.real.process import poll


def check_audit(model):
    """Return the store and the name of each image that the audit leaves to an administrator."""

    def has_cleaned_up():
        return all(record["status"] != "deleting" for record in model.new_records().values())

    poll(has_cleaned_up, what="cleanup", limit=120)
    _, report = model.deployment.openstack.moorage("audit", "--compare-storage", "--stuck-after=1ms")
    reported = json.dumps([(item["object"], item["message"]) for item in report["findings"]])

    results = {check["id"]: check["result"] for check in report["checks"]}
    model.expect(results.get("backups") != "not-checked", f"the audit skips the backups: {report['notSeen']}")
    for backup in model.good_backups:
        model.expect(backup not in reported, f"the audit doubts backup {backup}")

    records = model.new_records()
    in_use = {(backend_of(records[id]), image_of(records[id])) for id in model.volumes}
    for finding in report["findings"]:
        is_doubted = finding["severity"] == "dangerous" and any(name in finding["object"] for _, name in in_use)
        model.expect(not is_doubted, f"the audit doubts {finding['object']}: {finding['message']}")

    leftovers = set()
    for store, name in model.new_names() - in_use:
        id = name.removeprefix("volume-")

        if store == model.target:
            is_explained = name in reported or any(_explains(model, key, name, reported) for key in model.backups)
        else:
            # The finding about an interrupted move covers its copy.
            moved = (records.get(id, {}).get("migration_status") or "").partition("target:")[2]
            is_named = (moved or id) in reported
            is_explained = is_named or name.removesuffix(".deleted") in model.clone_sources
            if is_named and id in records:
                leftovers.add((store, name))

        model.expect(is_explained, f"the audit does not name {store}/{name}")

    return leftovers


def _explains(model, backup, name, reported):
    """On Ceph, the backups of a volume can share an image. `Model.finish` checks that none outlasts them."""
    may_use = backup in name or name.startswith(f"volume-{model.backups[backup].volume}.backup.")
    return may_use and (backup in model.good_backups or backup in reported)
