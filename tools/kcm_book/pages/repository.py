"""Where the project lives in public, and the links that follow from it.

One setting. The first of these that is set counts:

1. the environment variable ``KCM_LITE_REPOSITORY``, as ``https://github.com/OWNER/NAME``
2. the git remote ``origin``, if it is on a public forge
3. ``repository.url`` in ``_config.yml``

While none is, a page tells how to run it locally instead of showing links that lead nowhere.
"""

import os
import re
import subprocess
from dataclasses import dataclass
from pathlib import Path
from typing import Any

from docutils import nodes
from sphinx.application import Sphinx
from sphinx.config import Config
from sphinx.errors import ConfigError
from sphinx.transforms.post_transforms import SphinxPostTransform

from kcm_book.progress import report

MARKER = "<!-- launch-links -->"
"""An HTML comment, so that JupyterLab shows nothing in its place."""
JUPYTER_ONLY = '<p class="kcm-jupyter">'
"""Starts a paragraph for readers in JupyterLab, which the site leaves out."""
FORGES = {"github.com": "gh", "gitlab.com": "gl"}
"""Public forges, with Binder's abbreviation of each."""
JUPYTER_BOOK_DEFAULT = "https://github.com/executablebooks/jupyter-book"
ADDRESS = re.compile(
    r"(?:https://(?:[^@/\s]*@)?|(?:ssh://)?git@)"
    r"(?P<forge>[\w.-]+)[/:](?P<owner>[\w.-]+(?:/\w[\w.-]*)*)/(?P<name>[\w.-]+?)(?:\.git)?/?"
)


@dataclass(frozen=True)
class Repository:
    """A public repository, and its addresses."""

    forge: str
    owner: str
    name: str
    branch: str = "main"

    @property
    def url(self) -> str:
        """The repository's own page."""
        return f"https://{self.forge}/{self.owner}/{self.name}"

    def source(self, path: str) -> str:
        """The page that shows a file."""
        return f"{self.url}{'/-' if self.forge == 'gitlab.com' else ''}/blob/{self.branch}/{path}"

    def binder(self, path: str) -> str:
        """Where Binder opens a notebook in JupyterLab."""
        project = f"{self.owner}/{self.name}"
        if self.forge == "gitlab.com":
            project = project.replace("/", "%2F")
        kind = FORGES[self.forge]
        return f"https://mybinder.org/v2/{kind}/{project}/{self.branch}?urlpath=lab/tree/{path}"


def parse(address: str, branch: str = "main") -> Repository | None:
    """The repository that an address names, as a browser or git writes it; no credentials.

    ``None`` if it is not on a forge that the public reaches.
    """
    match = ADDRESS.fullmatch(address.strip())
    if match is None or match["forge"] not in FORGES:
        return None
    if "/" in match["owner"] and match["forge"] != "gitlab.com":  # only GitLab has subgroups
        return None
    return Repository(match["forge"], match["owner"], match["name"], branch)


def find(root: Path, configured: str, branch: str) -> Repository | None:
    """The project's public repository, or ``None`` while there is none.

    Raises:
        ConfigError: An address was set by hand, but it is none that the links can follow.
    """
    by_hand = os.environ.get("KCM_LITE_REPOSITORY", "")
    if not by_hand and (found := parse(remote(root), branch)):
        _report_conflict(found, configured)
        return found
    address = by_hand or configured
    found = parse(address, branch)
    if address and found is None:
        raise ConfigError(f"repository {address!r}: expected https://github.com/OWNER/NAME")
    return found


def _report_conflict(origin: Repository, configured: str) -> None:
    other = parse(configured)
    address = other.url if other else re.sub(r"//[^/]*@", "//", configured)  # without credentials
    if address.lower() not in ("", JUPYTER_BOOK_DEFAULT, origin.url.lower()):
        report(
            f"Warning: the site links to {origin.url}, which is the Git remote origin, although "
            f"repository.url in _config.yml is {address}. To choose, set the environment variable "
            "KCM_LITE_REPOSITORY to the repository's URL, or clear repository.url."
        )


def remote(root: Path) -> str:
    """The address of git's ``origin``, empty if there is none."""
    try:
        command = ["git", "-C", str(root), "remote", "get-url", "origin"]
        return subprocess.run(command, capture_output=True, encoding="utf-8").stdout.strip()
    except FileNotFoundError:  # no git: a downloaded archive
        return ""


def configure(app: Sphinx, config: Config) -> None:
    """Find the repository, once; the theme's own links follow."""
    options: dict[str, Any] = config.html_theme_options
    found = find(
        Path(app.confdir),
        options.get("repository_url") or "",
        options.get("repository_branch") or "main",
    )
    options["repository_url"] = found.url if found else ""
    options["use_repository_button"] = found is not None
    config.add("kcm_repository", found, "env", ())
    config["kcm_repository"] = found


class LaunchLinks(SphinxPostTransform):
    """Replace the marker in a notebook with links that run or download that notebook."""

    default_priority = 212
    formats = ("html",)

    def run(self, **kwargs: object) -> None:
        """Replace every marker that is on a line by itself, and drop notices for JupyterLab."""
        for raw in list(self.document.findall(nodes.raw)):
            if raw.astext().strip() == MARKER:
                links = launch_links(f"{self.env.docname}.ipynb", self.config.kcm_repository)
                raw.replace_self(nodes.paragraph("", "", links))
            elif raw.astext().startswith(JUPYTER_ONLY):
                raw.parent.remove(raw)


def launch_links(path: str, repository: Repository | None) -> nodes.inline:
    """Return the links for a notebook, given its path in the repository."""
    links = [("Download the notebook", "../" * path.count("/") + f"_sources/{path}")]
    if repository:
        links = [
            ("Run on Binder", repository.binder(path)),
            *links,
            ("Source", repository.source(path)),
        ]
    shown: list[nodes.Node] = []
    for label, address in links:
        shown += [nodes.reference("", label, refuri=address), nodes.Text(" · ")]
    if repository:
        shown.pop()
    else:
        shown += [nodes.Text("run it: "), nodes.literal("", "make lab"), nodes.Text(" in a clone")]
    return nodes.inline("", "", *shown, classes=["kcm-launch"])
