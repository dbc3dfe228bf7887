"""MkDocs hooks that build the site from the pages as they are written for a Git host.

The README becomes the home page, and the other top-level pages join the site, as do the examples and the chart's
values. The files in DOWNLOADS are copied. Links to other source files, which the site does not contain, become their
paths.
"""

import html
import os
import posixpath
import re
import tomllib
from pathlib import Path
from typing import Any

from mkdocs.structure.files import File

ROOT = Path(__file__).resolve().parent.parent
TOP_LEVEL = {
    "README.md": "index.md",
    "CHANGELOG.md": "changelog.md",
    "CONTRIBUTING.md": "contributing.md",
    "RELEASING.md": "releasing.md",
    "SECURITY.md": "security.md",
}
"""The site's name for each page outside docs/."""
DOWNLOADS = ("deploy/monitoring/alerts.yaml", "deploy/monitoring/dashboard.json", "deploy/systemd/moorage.service")
VALUES = "deploy/values.yaml"
VALUES_PAGE = "reference/helm-values.md"
EXAMPLES = {f"examples/{folder.name}.md": folder for folder in sorted((ROOT / "examples").iterdir()) if folder.is_dir()}
_SOURCES = {name: path for path, name in TOP_LEVEL.items()} | {
    name: f"examples/{folder.name}/README.md" for name, folder in EXAMPLES.items()
}
_CODE_OR_LINK = re.compile(
    r"^ *```.*?^ *```$|`[^`\n]+`|\[([^\]\n]+)\]\((?![a-z]+:|#)([^)\s#]+)(#[^)\s]*)?\)", re.M | re.S
)
_ALERT = re.compile(r"^( *)> \[!(NOTE|TIP|IMPORTANT|WARNING|CAUTION)\]\n((?:\1>.*\n?)+)", re.M)
_REPOSITORY_PLACEHOLDER = re.compile(r"(?:(?<=git\+)|(?<=git clone ))REPOSITORY_URL\b")


def on_config(config: Any) -> Any:
    version = tomllib.loads((ROOT / "pyproject.toml").read_text())["project"]["version"]
    config.site_name = f"Moorage {version}"

    # With `repo_url`, the theme would load the repository's statistics from its host.
    if repository := html.escape(os.environ.get("REPOSITORY_URL", "")):
        config.copyright = f'Source: <a href="{repository}">{repository}</a>'

    section = {"Examples": [{folder.name: name} for name, folder in EXAMPLES.items()]}
    position = next(index for index, entry in enumerate(config.nav) if "Reference" in entry)
    config.nav.insert(position, section)
    return config


def on_files(files: Any, config: Any) -> Any:
    for path, name in TOP_LEVEL.items():
        files.append(File.generated(config, name, abs_src_path=str(ROOT / path)))
    for path in DOWNLOADS:
        files.append(File.generated(config, path, abs_src_path=str(ROOT / path)))
    for name, folder in EXAMPLES.items():
        files.append(File.generated(config, name, content=_example_page(folder)))
    values = f"# Helm values\n\nThe chart's defaults, from `{VALUES}`.\n\n{_listing(ROOT / VALUES)}"
    files.append(File.generated(config, VALUES_PAGE, content=values))
    return files


def on_page_content(content: str, **_: Any) -> str:
    """Mark code without spaces as a name, so that a table does not wrap it at a hyphen or a slash."""
    return re.sub(r"<code>(?=[^\s<]+</code>)", '<code class="name">', content)


def _example_page(folder: Path) -> str:
    readme = folder / "README.md"
    introduction = readme.read_text() if readme.exists() else f"# {folder.name}\n"
    others = [path for path in sorted(folder.iterdir()) if path.is_file() and path != readme]
    return "\n".join([introduction, *(f"## {path.name}\n\n{_listing(path)}" for path in others)])


def _listing(path: Path) -> str:
    return f"```{'yaml' if path.suffix == '.yaml' else 'text'}\n{path.read_text().rstrip()}\n```\n"


def _page_of(path: str) -> str:
    """Return the name that a path in the repository would have in the site."""
    if path.startswith("examples/"):
        return f"examples/{path.split('/')[1]}.md"
    return VALUES_PAGE if path == VALUES else TOP_LEVEL.get(path, path.removeprefix("docs/"))


def _admonition(alert: re.Match[str]) -> str:
    """Convert an alert in the syntax of GitHub and GitLab to that of MkDocs."""
    indent, kind, quoted = alert.groups()
    body = re.sub(r"(?m)^ *> ?", f"{indent}    ", quoted)
    return f"{indent}!!! {kind.lower()}\n{body}"


def on_page_markdown(markdown: str, page: Any, files: Any, **_: Any) -> str:
    name = page.file.src_uri
    source = _SOURCES.get(name, f"docs/{name}")

    def rewrite(match: re.Match[str]) -> str:
        text, target, anchor = match.groups("")
        if not target:
            return match[0]
        path = posixpath.normpath(posixpath.join(posixpath.dirname(source), target))
        in_site = _page_of(path)
        if files.get_file_from_path(in_site):
            return f"[{text}]({posixpath.relpath(in_site, posixpath.dirname(name) or '.')}{anchor})"
        return f"`{path}`" if path.endswith(text.strip("`")) else f"{text} (`{path}`)"

    if repository := os.environ.get("REPOSITORY_URL"):
        markdown = _REPOSITORY_PLACEHOLDER.sub(lambda _: repository, markdown)

    return _CODE_OR_LINK.sub(rewrite, _ALERT.sub(_admonition, markdown))
