"""The results of a full run, as the book's Fidelity page reads them."""

import json

from kcm_lite import __version__
from kcm_lite.controllers.setup.builtin import ALL_BUILDS
from tests.fidelity.controllers.managers import KUBEADM_FLAGS, SHORT_PERIODS, TEST_FLAGS
from tests.fidelity.controllers.run import failure


def write_report(path, stories, upstream, ours):
    document = {
        "kubernetes": upstream.version,
        "kcm_lite": __version__,
        "flags": {"kubeadm": KUBEADM_FLAGS, "added": TEST_FLAGS + SHORT_PERIODS},
        "controllers": sorted(ALL_BUILDS),
        "denied_requests": len(ours.denied),
        "stories": [
            {
                "name": story.name,
                "description": story.play.__doc__.splitlines()[0],
                "controllers": story.controllers,
                "ci": story.ci,
                "agree": not failure(story, upstream, ours),
            }
            for story in stories
        ],
    }
    path.write_text(json.dumps(document, indent=1) + "\n", encoding="utf-8")
