"""Apply the defaults of Deployments, ReplicaSets, Jobs and CronJobs in place."""

from moorage.apiserver.builtin.pods import default_pod_spec, fill
from moorage.apiserver.builtin.structs import nulls
from moorage.core.meta import JsonObject

_JOB_LABELS = ("batch.kubernetes.io/controller-uid", "batch.kubernetes.io/job-name", "controller-uid", "job-name")


def _template(spec: JsonObject) -> JsonObject:
    template: JsonObject = spec.setdefault("template", {})
    template.setdefault("metadata", {})
    default_pod_spec(template.setdefault("spec", {}))
    return template


def default_deployment(obj: JsonObject) -> None:
    spec = obj.setdefault("spec", {})
    fill(spec, {"replicas": 1, "revisionHistoryLimit": 10, "progressDeadlineSeconds": 600})
    strategy = spec.setdefault("strategy", {})
    strategy["type"] = strategy.get("type") or "RollingUpdate"
    if strategy["type"] == "RollingUpdate":
        fill(strategy.setdefault("rollingUpdate", {}), {"maxSurge": "25%", "maxUnavailable": "25%"})
    _template(spec)
    nulls((obj.get("status") or {}).get("conditions"), "lastUpdateTime", "lastTransitionTime")


def default_replica_set(obj: JsonObject) -> None:
    spec = obj.setdefault("spec", {})
    spec.setdefault("replicas", 1)
    _template(spec)
    nulls((obj.get("status") or {}).get("conditions"), "lastTransitionTime")


def default_job(obj: JsonObject) -> None:
    spec = obj.setdefault("spec", {})
    template = _template(spec)
    if "completions" not in spec and "parallelism" not in spec:
        spec["completions"] = 1
    fill(
        spec,
        {
            "parallelism": 1,
            "backoffLimit": 6,
            "completionMode": "NonIndexed",
            "suspend": False,
            "manualSelector": False,
        },
    )
    policy = "Failed" if spec.get("podFailurePolicy") else "TerminatingOrFailed"
    spec.setdefault("podReplacementPolicy", policy)
    labels = template["metadata"].get("labels")
    if labels and not obj["metadata"].get("labels"):
        obj["metadata"]["labels"] = dict(labels)
    nulls((obj.get("status") or {}).get("conditions"), "lastProbeTime", "lastTransitionTime")


def default_cron_job(obj: JsonObject) -> None:
    spec = obj.setdefault("spec", {})
    fill(
        spec,
        {"concurrencyPolicy": "Allow", "suspend": False, "successfulJobsHistoryLimit": 3, "failedJobsHistoryLimit": 1},
    )
    job = spec.setdefault("jobTemplate", {})
    job.setdefault("metadata", {})
    _template(job.setdefault("spec", {}))


def label_job(obj: JsonObject) -> None:
    """Label a new Job's pods with its UID and name, and select them by the UID, unless it has `manualSelector`.

    `metadata.uid` must already be set.
    """
    spec = obj["spec"]
    meta = obj["metadata"]
    if spec.get("manualSelector"):
        return
    uid = meta.get("uid", "")
    name = meta.get("name", "")
    template = spec["template"].setdefault("metadata", {})
    labels = dict(zip(_JOB_LABELS, (uid, name, uid, name), strict=True))
    template["labels"] = {**(template.get("labels") or {}), **labels}
    selector = spec.setdefault("selector", {})
    selector["matchLabels"] = {**(selector.get("matchLabels") or {}), _JOB_LABELS[0]: uid}
    meta["labels"] = meta.get("labels") or dict(template["labels"])
