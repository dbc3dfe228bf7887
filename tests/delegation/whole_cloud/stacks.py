"""Stacks from the templates in this folder."""

import uuid
from pathlib import Path

import requests
from tests.real.process import poll

TEMPLATES = Path(__file__).with_name("templates")


def wait_for(check, what):
    """Poll seldom, because each request takes CPU time from the services."""
    poll(check, what=what, limit=400, interval=1)


def _template(name):
    return (TEMPLATES / f"{name}.yaml").read_text()


class Stack:
    """The template `member` inside the template `parent`, or on its own if `parent` is empty."""

    def __init__(self, deployment, user, member, *, name="", parent="group"):
        self.deployment = deployment
        self.user = user
        self.name = name or f"stack-{uuid.uuid4().hex[:8]}"

        files = {"member.yaml": _template(member), "group.yaml": _template("group")}
        body = {"stack_name": self.name, "template": _template(parent or member), "files": files}
        self.id = self._call("POST", "/stacks", body)["stack"]["id"]
        self.path = f"/stacks/{self.name}/{self.id}"
        self._finish("CREATE")

    def _call(self, method, path, body=None):
        return self.deployment.call(self.user, method, "heat", path, body)

    def _show(self):
        return self._call("GET", f"{self.path}?resolve_outputs=false")["stack"]

    def _finish(self, action):
        ends = (f"{action}_COMPLETE", f"{action}_FAILED")
        wait_for(lambda: self._show()["stack_status"] in ends, f"the stack's {action} ends")

        stack = self._show()
        assert stack["stack_status"] == f"{action}_COMPLETE", stack["stack_status_reason"]

    def update(self):
        self._call("PATCH", self.path, {})
        self._finish("UPDATE")

    def act(self, action):
        self._call("POST", f"{self.path}/actions", {action: None})
        self._finish(action.upper())

    def resources(self, name):
        listed = self._call("GET", f"{self.path}/resources?nested_depth=2")["resources"]
        return [resource for resource in listed if resource["resource_name"] == name]

    def has_event(self, text):
        return any(text in event["resource_status_reason"] for event in self.events())

    def delete(self):
        self._call("DELETE", self.path)
        self._finish("DELETE")

    def events(self, query=""):
        return self._call("GET", f"{self.path}/events?sort_dir=asc&{query}")["events"]

    def signal(self):
        """Call the webhook without a token."""
        webhook = self._call("GET", f"{self.path}/outputs/webhook")["output"]["output_value"]
        return requests.post(webhook, timeout=300)

    def scale_up(self):
        """The webhook returns 200 and the stack stays complete even if scaling fails, so only events show the result."""

        def results():
            events = self.events("nested_depth=2&resource_action=SIGNAL&resource_action=UPDATE")
            return [event for event in events if event["resource_status"] in ("SIGNAL_COMPLETE", "UPDATE_FAILED")]

        before = len(results())
        response = self.signal()
        assert response.ok, response.text
        wait_for(lambda: len(results()) > before, "the group has scaled")

        for event in results()[before:]:
            assert event["resource_status"] == "SIGNAL_COMPLETE", event["resource_status_reason"]
