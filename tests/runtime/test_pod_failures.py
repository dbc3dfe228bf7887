"""Causes in pod statuses, with the shapes that the kubelet and the scheduler write."""

from types import SimpleNamespace

import pytest

from moorage.core.remote_errors import redact
from moorage.runtime.failures.log_lines import relevant_line
from moorage.runtime.failures.pod_failures import SERVING, failure_messages, has_container_error, pod_failure
from moorage.runtime.failures.workload_failures import workload_failures

IMAGE = "registry.example/keystone:30"
OSLO = "2026-03-01 10:00:00.150 3"
UWSGI_EXIT = """\
unable to load app 0 (mountpoint='') (callable not found or import error)
*** no app loaded. GAME OVER ***
OOPS ! failed loading app in worker 1 (pid 2)
Sun Mar  1 10:00:00 2026 - need-app requested, destroying the instance...
goodbye to uWSGI.
"""
BACK_OFF = {"waiting": {"reason": "CrashLoopBackOff", "message": "back-off 20s restarting failed container=api pod=p"}}


def pod(created="2026-03-01T10:00:00Z", **status):
    container = {"name": "api", "image": IMAGE, "resources": {"limits": {"memory": "64Mi"}}}
    metadata = {"name": "p", "namespace": "cloud", "creationTimestamp": created}
    return {"metadata": metadata, "spec": {"containers": [container]}, "status": status}


def with_container(**fields):
    return pod(containerStatuses=[{"name": "api", "ready": False, "restartCount": 0, **fields}])


def ended(code, reason="Error", message=""):
    return {"terminated": {"exitCode": code, "reason": reason, "message": message}}


def test_an_unschedulable_pod_quotes_the_scheduler_without_its_preemption_note():
    message = "0/3 nodes are available: 3 Insufficient memory. preemption: 0/3 nodes are available: 3 No victims."
    condition = {"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": message}
    waiting = pod(phase="Pending", conditions=[condition])
    assert pod_failure(waiting, redact) == "the pod is Unschedulable: 0/3 nodes are available: 3 Insufficient memory"
    assert not has_container_error(waiting)


@pytest.mark.parametrize(
    ("reason", "message"),
    [("ErrImagePull", "not found"), ("ImagePullBackOff", f'Back-off pulling image "{IMAGE}": ErrImagePull: not found')],
)
def test_a_failed_pull_reads_the_same_during_its_back_off(reason, message):
    failing = with_container(state={"waiting": {"reason": reason, "message": message}})
    assert pod_failure(failing, redact) == f'cannot pull image "{IMAGE}" (ErrImagePull): not found'
    assert has_container_error(failing)


def test_an_oom_kill_names_the_limit_and_not_the_last_log_line():
    killed = with_container(state=ended(137, "OOMKilled", "spawned uWSGI worker 8"))
    assert pod_failure(killed, redact) == 'container "api" was OOMKilled at its memory limit of 64Mi; raise the limit'


def test_a_crash_loop_reads_the_same_in_every_state():
    crash = ended(22, message="ValueError: bad hunter2\n" + UWSGI_EXIT)
    found = {
        pod_failure(
            with_container(state=state, lastState=crash, restartCount=3), lambda text: redact(text, ["hunter2"])
        )
        for state in (BACK_OFF, {"running": {}}, crash)
    }
    assert found == {'container "api" is in CrashLoopBackOff and exited with code 22: ValueError: bad ***'}


def test_a_crash_without_a_relevant_line_points_to_the_log():
    looping = with_container(state=BACK_OFF, lastState=ended(0, "Completed"), restartCount=1)
    assert pod_failure(looping, redact).endswith("code 0; see `moorage logs pod/p -n cloud -c api`")


def test_an_init_container_that_has_since_succeeded_is_no_cause():
    recovered = {"name": "database", "ready": True, "state": ended(0, "Completed"), "lastState": ended(1, message="x")}
    assert pod_failure(pod(initContainerStatuses=[recovered]), redact) == ""


def test_an_evicted_pod_counts_only_until_it_is_replaced():
    evicted = pod(phase="Failed", reason="Evicted", message="The node was low on resource: memory.")
    message = "the pod failed with Evicted: The node was low on resource: memory"
    assert failure_messages([evicted], redact) == {SERVING: message}
    assert failure_messages([evicted, pod("2026-03-01T10:00:05Z", phase="Pending")], redact) == {}


def logged_traceback(last):
    lines = ("Traceback (most recent call last):", '  File "wsgi.py", line 1, in <module>', "    load()", last, "")
    return "".join(f"{OSLO} ERROR keystone {line}\n" for line in lines)


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (logged_traceback("a.b.DBError: no table") + UWSGI_EXIT, "a.b.DBError: no table"),
        (logged_traceback("OSError: x") + logged_traceback("KeyboardInterrupt") + UWSGI_EXIT, "OSError: x"),
        (logged_traceback("KeyboardInterrupt") + UWSGI_EXIT, ""),
        ("    run()\nDataError: too long\n[SQL: INSERT]\n[parameters: ('secret',)]\nmore", "DataError: too long"),
        (f"{OSLO} ERROR cinder.cmd [-] No driver\n{OSLO} INFO oslo_service [-] Stopping\n", "No driver"),
        ('10.0.0.1 "GET /v3 HTTP/1.1" 200 253 2ms\n', ""),
        ('10.0.0.1 [02/Jan/2026:10:00:00 +0000] "GET /v3 HTTP/1.1" 500 253 2ms\n', ""),
        (
            "(98)Address already in use: AH00072: make_sock\nAH00015: Unable to open logs",
            "(98)Address already in use: AH00072: make_sock",
        ),
        (
            "Mar  1 10:00:00 ERR Failed to run\nMar  1 10:00:00 INF Shutting down app=x",
            "Mar  1 10:00:00 ERR Failed to run",
        ),
        ("half-a-secret\n" + f"{OSLO} INFO keystone [-] fine\n" * 50, ""),
    ],
)
def test_the_relevant_line_skips_routine_output(output, expected):
    assert relevant_line(output) == expected


def event(reason, message, at="2026-03-01T10:00:00Z"):
    return {"metadata": {}, "type": "Warning", "reason": reason, "message": message, "lastTimestamp": at}


async def explained(pods, workloads, events):
    async def list_events(_kind, _namespace, fields):
        assert fields == "involvedObject.uid=subject"
        return SimpleNamespace(items=events)

    return await workload_failures(SimpleNamespace(client=SimpleNamespace(list=list_events)), pods, workloads, redact)


async def test_a_failed_mount_is_read_from_the_pods_events():
    waiting = pod(phase="Pending", conditions=[{"type": "PodReadyToStartContainers", "status": "False"}])
    waiting["metadata"]["uid"], waiting["spec"]["nodeName"] = "subject", "node"
    message = 'MountVolume.SetUp failed for volume "tls" : secret "tls" not found'
    events = [event("FailedMount", message), event("Scheduled", "Successfully assigned")]
    assert await explained([waiting], [], events) == {SERVING: f"FailedMount: {message}"}


@pytest.mark.parametrize(
    ("refused_at", "expected"),
    [("10:00:09", "cannot create a pod: exceeded quota: q"), ("09:59:00", 'container "api" exited with code 1: boom')],
)
async def test_a_job_reports_the_later_of_a_refusal_and_a_failed_pod(refused_at, expected):
    job = {"kind": "Job", "metadata": {"name": "sync", "namespace": "cloud", "uid": "subject"}}
    failed = pod(phase="Failed", containerStatuses=[{"name": "api", "state": ended(1, message="boom")}])
    owner = {"apiVersion": "batch/v1", "kind": "Job", "name": "sync", "uid": "subject", "controller": True}
    failed["metadata"] |= {"labels": {"batch.kubernetes.io/job-name": "sync"}, "ownerReferences": [owner]}
    message = '(combined from similar events): Error creating: pods "sync-x7k2p" is forbidden: exceeded quota: q'
    refusal = event("FailedCreate", message, f"2026-03-01T{refused_at}Z")
    assert await explained([failed], [job], [refusal]) == {"sync": expected}


def test_the_cause_of_a_failed_pull_is_not_buried_under_repetitions_of_the_image():
    message = f'failed to pull and unpack image "{IMAGE}": failed to resolve reference "{IMAGE}": 401 Unauthorized'
    failing = with_container(state={"waiting": {"reason": "ErrImagePull", "message": message}})
    assert pod_failure(failing, redact) == f'cannot pull image "{IMAGE}" (ErrImagePull): 401 Unauthorized'


def on_lost_node(**metadata):
    conditions = [{"type": "ContainersReady", "status": "True"}, {"type": "Ready", "status": "False"}]
    lost = pod(phase="Running", conditions=conditions)
    lost["metadata"] |= metadata
    lost["spec"]["nodeName"] = "worker-2"
    return lost


def test_a_lost_node_is_named_unless_a_readiness_gate_may_be_the_cause():
    lost = on_lost_node()
    assert "worker-2" in failure_messages([lost], redact)[SERVING]
    assert not has_container_error(lost)

    lost["spec"]["readinessGates"] = [{"conditionType": "example.org/registered"}]
    assert failure_messages([lost], redact) == {}


def test_an_evicted_pod_on_a_lost_node_is_named_only_while_something_waits():
    evicted = {"deletionTimestamp": "2026-03-01T11:00:00Z"}
    replica = on_lost_node(**evicted)
    replacement = pod(phase="Pending", conditions=[{"type": "PodScheduled", "status": "False"}])
    of_job = on_lost_node(**evicted, labels={"batch.kubernetes.io/job-name": "db-sync"})

    assert failure_messages([replica], redact) == {}
    assert "out-of-service" in failure_messages([replica, replacement], redact)[SERVING]
    assert "worker-2" in failure_messages([of_job], redact)["db-sync"]
