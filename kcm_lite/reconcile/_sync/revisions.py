"""The two forms in which a ControllerRevision stores a pod template.

Before v1.34, the template's metadata is ``{"creationTimestamp": null, "labels": ...}``, and later
it is ``{"labels": ...}``. Upstream compares bytes, so we write the form of the emulated version. We
accept both, so that a revision in the other form replaces no pod.
"""

from __future__ import annotations

import json
from collections.abc import Mapping
from typing import Any

from kcm_lite.api._objects.memo import by_identity
from kcm_lite.api.apps import ControllerRevision
from kcm_lite.api.core import PodTemplateSpec
from kcm_lite.reconcile.revisions import template_data


def revision_data(template: PodTemplateSpec, omit_timestamp: bool) -> Mapping[str, Any]:
    """Return the data for a new revision, in the form of v1.34 or else in the earlier one."""
    return template_data(template) if omit_timestamp else _data_before_1_34(template)


def holds_template(revision: ControllerRevision, template: PodTemplateSpec) -> bool:
    """Whether a revision stores a pod template, in either form."""
    return revision.data in (template_data(template), _data_before_1_34(template))


@by_identity
def _data_before_1_34(template: PodTemplateSpec) -> Mapping[str, Any]:
    """Return `template_data` with a null ``creationTimestamp`` in all metadata."""
    data: dict[str, Any] = json.loads(json.dumps(template_data(template)))
    wire = data["spec"]["template"]
    ephemeral = [volume.get("ephemeral", {}) for volume in wire["spec"].get("volumes", ())]
    claims = [each["volumeClaimTemplate"] for each in ephemeral if "volumeClaimTemplate" in each]
    for each in (wire, *claims):
        each.setdefault("metadata", {}).setdefault("creationTimestamp", None)
    return data
