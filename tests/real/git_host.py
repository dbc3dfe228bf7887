"""A bare git repository, and runners that execute a generated pipeline's scripts unchanged, each in a fresh clone.

Only `pip` is replaced, because Moorage is installed already. The runners follow their hosts' documentation.
"""

import json
import os
import re
import subprocess
import sys
import threading
from contextlib import contextmanager
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler, HTTPServer
from itertools import count
from pathlib import Path
from typing import NamedTuple
from urllib.parse import parse_qsl

import yaml


class Job(NamedTuple):
    passed: bool
    log: str
    plan: str = ""


def git(folder, *arguments):
    identity = ("-c", "user.name=Lead", "-c", "user.email=lead@example.org")
    return subprocess.run(["git", *identity, *arguments], cwd=folder, capture_output=True, text=True, check=True).stdout


@dataclass
class GitHost:
    """`reader` and `administrator` are the two clouds.yaml files, and `secrets` has the backends' passwords."""

    folder: Path
    reader: Path
    administrator: Path
    secrets: Path
    numbers: count = field(default_factory=lambda: count(1))

    request_ref = ""

    @property
    def remote(self):
        return self.folder / "access.git"

    def create(self, source):
        (self.folder / "bin").mkdir(parents=True)
        (self.folder / "bin/pip").symlink_to("/bin/true")
        git(self.folder, "init", "--bare", "--initial-branch=main", self.remote)

        git(source, "init", "--initial-branch=main")
        git(source, "add", ".")
        git(source, "commit", "--message", "Import the cloud")
        git(source, "push", self.remote, "main")

    def clone(self):
        path = self.folder / f"clone-{next(self.numbers)}"
        git(self.folder, "clone", self.remote, path)
        return path

    def open_request(self, clone):
        """Commit a clone's edits, and return the number of their request."""
        number = next(self.numbers)
        git(clone, "add", ".")
        git(clone, "commit", "--message", "Edit")
        git(clone, "push", "origin", f"HEAD:{self.request_ref.format(number)}")
        return number

    def merge(self, number):
        """Merge without running a job."""
        clone = self.clone()
        git(clone, "pull", "--no-rebase", "--no-edit", "origin", self.request_ref.format(number))
        git(clone, "push", "origin", "main")

    def _shell(self, script, clone, variables):
        path = os.pathsep.join((str(self.folder / "bin"), str(Path(sys.executable).parent), os.defpath))
        environment = {
            "PATH": path,
            "HOME": str(self.folder),
            **{name: str(value) for name, value in variables.items()},
        }
        argv = ["bash", "-eo", "pipefail", "-c", script]
        done = subprocess.run(
            argv, cwd=clone, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, check=False
        )
        print(done.stdout)
        return Job(done.returncode == 0, done.stdout)


class GitLab(GitHost):
    request_ref = "refs/merge-requests/{}/head"

    def run(self, name, number=None, clone=None):
        clone = clone or self.clone()
        pipeline = yaml.safe_load((clone / ".gitlab-ci.yml").read_text())
        job = pipeline[name]
        while "extends" in job:
            job = pipeline[job.pop("extends")] | job

        payload = self.folder / "payload.json"
        payload.write_text(json.dumps({"object_attributes": {"iid": number, "title": "$(touch owned)"}}))
        is_plan = job["environment"]["name"] == "plan"

        with _api() as (url, posts):
            variables = pipeline["variables"] | {
                "OS_CLIENT_CONFIG_FILE": self.reader if is_plan else self.administrator,
                **({} if is_plan or not self.secrets.exists() else {"SECRETS": self.secrets}),
                "GITLAB_TOKEN": "token",
                "TRIGGER_PAYLOAD": payload,
                "CI_API_V4_URL": url,
                "CI_DEFAULT_BRANCH": "main",
                "CI_JOB_URL": f"{url}/job",
                "CI_PROJECT_ID": 1,
                "CI_PROJECT_URL": self.remote.with_suffix(""),
                "CI_SERVER_HOST": "gitlab.test",
            }
            main = self._shell("\n".join((*job["before_script"], *job["script"])), clone, variables)
            status = "success" if main.passed else "failed"
            after = self._shell("\n".join(job["after_script"]), clone, variables | {"CI_JOB_STATUS": status})

        assert after.passed, after.log
        if is_plan:
            head = git(self.remote, "rev-parse", self.request_ref.format(number)).strip()
            assert posts[f"/projects/1/statuses/{head}"]["state"] == status
        return main._replace(plan=posts.get(f"/projects/1/merge_requests/{number}/notes", {}).get("body", ""))


class GitHub(GitHost):
    request_ref = "refs/pull/{}/head"

    def run(self, name, number=None, clone=None):
        clone = clone or self.clone()
        workflow = yaml.safe_load((clone / ".github/workflows/moorage.yml").read_text())
        job = workflow["jobs"][name]

        is_plan = job["environment"] == "plan"
        contexts = {
            "secrets.CLOUDS_YAML": (self.reader if is_plan else self.administrator).read_text(),
            "secrets.SECRETS_YAML": "" if is_plan or not self.secrets.exists() else self.secrets.read_text(),
            "vars.MOORAGE_PACKAGE": "moorage",
            "github.event.number": str(number),
        }
        summary = self.folder / "summary.md"
        summary.write_text("")

        results = []
        for step in (step for step in job["steps"] if "run" in step):
            assert "${{" not in step["run"], "an expression in a script would run its value"
            if all(result.passed for result in results) or step.get("if") == "always()":
                written = workflow["env"] | step.get("env", {})
                variables = {
                    key: re.sub(r"\$\{\{ (.+) }}", lambda found: contexts[found[1]], value)
                    for key, value in written.items()
                }
                results.append(self._shell(step["run"], clone, variables | {"GITHUB_STEP_SUMMARY": summary}))
        return Job(all(item.passed for item in results), "".join(item.log for item in results), summary.read_text())


@contextmanager
def _api():
    """Serve GitLab's API on loopback. Yield its URL, and the form of each authorized POST by its path."""
    posts = {}

    class Handler(BaseHTTPRequestHandler):
        def do_POST(self):
            form = dict(parse_qsl(self.rfile.read(int(self.headers["Content-Length"])).decode()))
            if self.headers["PRIVATE-TOKEN"] == "token":
                posts[self.path] = form
            self.send_response(201)
            self.end_headers()

        def log_message(self, *_):
            pass

    with HTTPServer(("127.0.0.1", 0), Handler) as server:
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield f"http://127.0.0.1:{server.server_port}", posts
        finally:
            server.shutdown()
