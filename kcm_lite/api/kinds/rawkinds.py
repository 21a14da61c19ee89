"""Classes for the kinds that operators often create, but that no built-in controller manages.

Their fields hold plain lists and dictionaries, as in a manifest, and are None if they are not set.
"""

from collections.abc import Mapping, Sequence
from typing import Any, ClassVar

from kcm_lite.api.meta import OpenObject
from kcm_lite.api.objects.rawfields import RAW, raw_fields, store


class _RawObject(OpenObject, frozen=True, kw_only=True, repr_omit_defaults=True):
    def __post_init__(self) -> None:
        store(self)


@raw_fields
class Secret(_RawObject, frozen=True, kw_only=True):
    """Confidential data. The API server moves ``string_data`` to ``data``, encoded in base64."""

    API_VERSION: ClassVar[str] = "v1"

    type: str | None = RAW
    data: Mapping[str, str] | None = RAW
    string_data: Mapping[str, str] | None = RAW
    immutable: bool | None = RAW


@raw_fields
class Ingress(_RawObject, frozen=True, kw_only=True):
    """Rules that route HTTP requests to Services. ``spec`` is a dictionary, as in a manifest."""

    API_VERSION: ClassVar[str] = "networking.k8s.io/v1"

    spec: Mapping[str, Any] | None = RAW


@raw_fields
class NetworkPolicy(_RawObject, frozen=True, kw_only=True):
    """The connections that pods may make and accept. ``spec`` is a dictionary, as in a manifest."""

    API_VERSION: ClassVar[str] = "networking.k8s.io/v1"

    spec: Mapping[str, Any] | None = RAW


@raw_fields
class Role(_RawObject, frozen=True, kw_only=True):
    """RBAC permissions in one namespace. Each rule is a dictionary, as in a manifest."""

    API_VERSION: ClassVar[str] = "rbac.authorization.k8s.io/v1"

    rules: Sequence[Mapping[str, Any]] | None = RAW


@raw_fields
class RoleBinding(_RawObject, frozen=True, kw_only=True):
    """Grants a role to subjects. The role and each subject are dictionaries, as in a manifest."""

    API_VERSION: ClassVar[str] = "rbac.authorization.k8s.io/v1"

    role_ref: Mapping[str, str] | None = RAW
    subjects: Sequence[Mapping[str, str]] | None = RAW


CLASSES: dict[tuple[str, str], type[OpenObject]] = {
    (cls.API_VERSION, cls.KIND): cls for cls in (Secret, Ingress, NetworkPolicy, Role, RoleBinding)
}
