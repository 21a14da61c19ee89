"""Correct the links on the source code pages that ``sphinx.ext.viewcode`` generates."""

from typing import Any

from sphinx.application import Sphinx
from sphinx.environment import BuildEnvironment


def _modules(env: BuildEnvironment) -> dict[str, Any]:
    modules: dict[str, Any] = getattr(env, "_viewcode_modules", {})
    return modules


def drop_modules_without_source(app: Sphinx, env: BuildEnvironment) -> None:
    """Keep compiled modules out of the index, which would link to pages that do not exist."""
    modules = _modules(env)
    for name in [name for name, entry in modules.items() if not entry]:
        del modules[name]


def correct_links_to_reference(
    app: Sphinx, pagename: str, templatename: str, context: dict[str, Any], doctree: object
) -> None:
    """Link each definition to its entry. viewcode assumes that one package exports them all."""
    entry = _modules(app.env).get(pagename.removeprefix("_modules/").replace("/", "."))
    if not entry:
        return
    _, _, pages, assumed = entry
    objects = app.env.domaindata["py"]["objects"]
    for name, page in pages.items():
        anchors = [
            found.node_id
            for path, found in objects.items()
            if found.docname == page and path.endswith(f".{name}")
        ]
        if anchors and f"{assumed}.{name}" not in anchors:
            shortest = min(anchors, key=len)  # a method can have the same name as a function
            context["body"] = context["body"].replace(f'#{assumed}.{name}"', f'#{shortest}"')
