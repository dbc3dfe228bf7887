"""Run `moorage keystone audit` and read its results."""

import json
import os

from tests.cli.runner import run_moorage
from tests.real.keystone import PASSWORD

from moorage.core.unfilled import unfilled
from moorage.core.yamltext import load_all

PROJECT = {"OS_PROJECT_NAME": "admin", "OS_PROJECT_DOMAIN_NAME": "Default"}
SYSTEM = {"OS_SYSTEM_SCOPE": "all"}


def login(server, user, scope):
    url = server.url.removesuffix("/v3")
    return {"OS_AUTH_URL": url, "OS_USERNAME": user, "OS_USER_DOMAIN_NAME": "Default", "OS_PASSWORD": PASSWORD} | scope


def environment(folder, variables):
    """Keep the developer's own cloud settings out of the test."""
    return {
        "PATH": os.environ["PATH"],
        "HOME": str(folder),
        "OS_CLIENT_CONFIG_FILE": f"{folder}/clouds.yaml",
        **variables,
    }


def run(folder, variables, *args):
    return run_moorage(("keystone", "audit", *args), folder, env=environment(folder, variables))


def report(folder, variables, *args):
    done = run(folder, variables, "-o", "json", "--fail-on", "never", *args)
    assert done.stdout, done.stderr

    result = json.loads(done.stdout)
    assert done.returncode in ((0,) if result["complete"] else (2, 3)), done.stderr
    return result


def findings(result):
    return {(item["id"], item["object"]) for item in result["findings"]}


def gaps(result):
    """The gaps that not every audit has."""
    return {(gap["id"], gap["object"]) for gap in result["notSeen"] if gap["id"] not in ("outside-api", "skipped")}


def fill_in_and_lint(folder):
    """Replace each placeholder as a user would. Returns the lint run."""
    values = {"type": "OIDC-sub", "url": "https://idp.example.org/metadata", "ldapCAFile": "/etc/ssl/ca.pem"}
    for file in folder.iterdir():
        documents = list(load_all(file.read_text()))
        text = "\n---\n".join(map(json.dumps, documents))
        for number, (path, marker) in enumerate(unfilled(documents)):
            field = path.rpartition(".")[2]
            value = f"https://{file.stem}.example.org" if field == "issuer" else values.get(field, f"value{number}")
            text = text.replace(marker, value, 1)
        file.write_text(text)
    return run_moorage(("lint", "."), folder)
