"""Lay out a new repository: its manifests, its owners, its ignore rules and its pipeline."""

import re
from importlib.resources import files
from pathlib import Path
from typing import Final

from moorage.app.offline.new_files import write_new
from moorage.app.review.decisions import project_file
from moorage.core.errors import InputError
from moorage.core.yamlwrite import dump_all

from .manifests import Imported

SECRETS: Final = "secrets.yaml"
_PIPELINES: Final = {"gitlab": ".gitlab-ci.yml", "github": ".github/workflows/moorage.yml"}
_CLOUD: Final = re.compile(r"[\w.-]+", re.ASCII)
_OWNER: Final = re.compile(r"[\w.+-]*@[\w./-]+", re.ASCII)
_IGNORED: Final = f"""\
# These have passwords.
/{SECRETS}
/files/
clouds.yaml
secure.yaml
*.secrets.yaml

/cloud.state.lock
"""


def check_options(out: Path, cloud: str, owner: str) -> None:
    """Both names go into files that a git host reads, where other characters have a meaning."""
    if not _CLOUD.fullmatch(cloud):
        fix = "Name an entry of clouds.yaml with only letters, digits, dots, dashes and underscores"
        raise InputError("--os-cloud", "is missing, or cannot be written into a pipeline", fix)
    if not _OWNER.fullmatch(owner):
        raise InputError("--owner", "is not a code owner", "Write @user, @group/team or an email address")
    if out.exists() and (not out.is_dir() or any(path.name != ".git" for path in out.iterdir())):
        raise InputError(str(out), "is not an empty folder", "Name a new folder with --out")


def write_repository(out: Path, imported: Imported, host: str, cloud: str, owner: str) -> None:
    texts = {".gitignore": _IGNORED}  # first, so that an interruption leaves no password that git would add
    texts |= {f"cloud/{name}": dump_all(documents) for name, documents in imported.owners.items()}
    texts |= {f"cloud/teams/{name}": dump_all([obj]) for name, obj in imported.teams.items()}
    if imported.secrets:
        texts[SECRETS] = dump_all(imported.secrets)

    teams = [
        f"\n/cloud/teams/{name} {owner}\n/reviews/*/{project_file(obj['metadata']['name'])} {owner}\n"
        for name, obj in sorted(imported.teams.items())
    ]
    texts["CODEOWNERS"] = _template("CODEOWNERS", cloud, owner) + "".join(teams)
    texts["README.md"] = _template("README.md", cloud, owner) + _template(f"{host}.md", cloud, owner)
    texts[_PIPELINES[host]] = _template(f"{host}.yml", cloud, owner)

    write_new({out / name: text for name, text in texts.items()}, out)


def _template(name: str, cloud: str, owner: str) -> str:
    text = files(__package__).joinpath("templates", name).read_text()
    return text.replace("OWNER_PLACEHOLDER", owner).replace("CLOUD_PLACEHOLDER", cloud)
