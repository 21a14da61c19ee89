"""Record the writes of built-in components in ``metadata.managedFields``.

Only objects that already have field managers are tracked, which are those that a client has
written. Tracking the pods of large workloads as well would multiply the cost of a rollout.
"""

from kcm_lite.api.meta import Object, replace
from kcm_lite.api.request import Request
from kcm_lite.apiserver.apply.fieldmanager import FieldManager
from kcm_lite.apiserver.auth.users import UserRequest
from kcm_lite.apiserver.plugins.chain import UPDATE
from kcm_lite.apiserver.registry import Plugin, Registry
from kcm_lite.controllers.setup.builtin import ALL_REGISTERED

_MANAGERS = {"scheduler": "kube-scheduler", "user": "kubectl"}  # by user agent


def manager_name(agent: str) -> str:
    """Return the field manager of a client that names none."""
    if any(controller.agent == agent for controller in ALL_REGISTERED.values()):
        return "kube-controller-manager"
    return _MANAGERS.get(agent, agent)


def _record(reg: Registry, request: Request, obj: Object, old: Object | None) -> Object:
    recorded = request.field_manager or request.patch_type == "apply"
    recorded = recorded or request.subresource == "scale" or isinstance(request, UserRequest)
    if recorded or old is None or not old.metadata.managed_fields:
        return obj
    name = manager_name(request.agent)
    manager = FieldManager(replace(request, field_manager=name), reg.clock.timestamp())
    return manager.update(old, obj)


FIELD_OWNERS = Plugin(
    "ManagedFields", UPDATE, subresources=frozenset({"", "status"}), admit=_record
)
