"""Read the new images that ``--set-image`` and `Cluster.set_image` are given."""

from collections.abc import Sequence
from typing import Any

from kcm_lite.api.core import Pod
from kcm_lite.api.meta import Object
from kcm_lite.sim.actions.newpods import template_of
from kcm_lite.sim.input.check import Problem, nearest, show
from kcm_lite.sim.kubectl import CommandError, pod_spec_of
from kcm_lite.sim.manifests.workloadkinds import (
    name_of,
)


def new_images(
    target: Any, texts: Sequence[str], problems: list[Problem], *, must_change: bool = True
) -> dict[str, str]:
    """Map container names to images, given strings such as ``web=app:2`` or ``app:2``."""
    pod = target.spec if isinstance(target, Pod) else template_of(target).spec
    errors = []
    containers = {c.name: c for c in (*pod.init_containers, *pod.containers)}
    out: dict[str, str] = {}
    for text in texts:
        name, sign, image = text.rpartition("=")
        if image.split() != [image] or (sign and not name):
            errors.append(f"got {show(text)}, want [NAME=]IMAGE")
        elif not sign and len(pod.containers) > 1:
            names = ", ".join(c.name for c in pod.containers)
            errors.append(f"the pod has several containers ({names}); use NAME={image}")
        elif sign and name not in containers:
            hint = f"{nearest(name, containers)}; available containers: {', '.join(containers)}"
            errors.append(f'unable to find container named "{name}" in {name_of(target)}{hint}')
        elif (name := name or pod.containers[0].name) in out:
            errors.append(f"container {name} is specified twice")
        elif must_change and containers[name].image == image:
            errors.append(f"container {name} already uses the image {image}")
        else:
            out[name] = image
    problems += (Problem("--set-image", text) for text in errors)
    return out


def read_image(obj: Object, text: str) -> dict[str, str]:
    """Parse ``[NAME=]IMAGE`` as ``--set-image`` does."""
    pod_spec_of(obj)  # rejects an object that has no containers
    problems: list[Problem] = []
    images = new_images(obj, [text], problems, must_change=False)
    if problems:
        raise CommandError(problems[0].message)
    return images
