"""How a strategic merge patch treats each field, according to the table of fields.

A field is identified by the type that contains it, as in ``core.v1.PodSpec.containers``. Its name
alone is not enough: ``ports`` merges by ``containerPort`` in a container and by ``port`` in a
Service, and is replaced in an EndpointSlice.

See: k8s.io/apimachinery ``pkg/util/strategicpatch`` (LookupPatchMeta).
"""

from functools import lru_cache
from typing import NamedTuple

from kcm_lite.api.codec.fieldtable import fields_of


class PatchMeta(NamedTuple):
    """The patch strategy of one field.

    Attributes:
        type: The type of the value, or of a list's items. If it is unknown, the field's name.
        merge_key: The field that identifies a list's items. It is empty if items are compared by
            value, and None if a patch replaces the list.
        retain_keys: Whether ``kubectl apply`` lists the keys to keep in ``$retainKeys``.
        replace: Whether a patch replaces this struct instead of merging into it.
    """

    type: str
    merge_key: str | None = None
    retain_keys: bool = False
    replace: bool = False


# Classes that users register are not in the table, but they often embed built-in types.
_EMBEDDED = (
    "core.v1.PodSpec",
    "core.v1.Container",
    "core.v1.PodStatus",
    "core.v1.ContainerStatus",
    "core.v1.NodeSpec",
    "core.v1.NodeStatus",
    "core.v1.ServiceAccount",
    "meta.v1.ObjectMeta",
)
_EMBEDDED_IN_SPEC = ("core.v1.ServiceSpec", "core.v1.NamespaceSpec", "apps.v1.DeploymentSpec")


@lru_cache(maxsize=1024)
def patch_meta(parent: str, name: str) -> PatchMeta:
    """Return the patch strategy of the field ``name`` in the type ``parent``.

    Without a type, ``parent`` is the name of the enclosing field, or empty at the top. The field is
    then treated like the one of the same name in a common built-in type.
    """
    if "." not in parent:
        for likely in _EMBEDDED_IN_SPEC + _EMBEDDED if parent == "spec" else _EMBEDDED:
            if name in fields_of(likely):
                return patch_meta(likely, name)._replace(type=name)
        return PatchMeta(name)
    field = fields_of(parent).get(name)
    if field is None:
        return PatchMeta(name)
    if field.kind.startswith("[]"):
        return PatchMeta(field.kind[2:], field.merge, field.retain)
    # The only strategies of a struct are retainKeys and replace.
    return PatchMeta(field.kind, None, field.retain, field.merge is not None and not field.retain)
