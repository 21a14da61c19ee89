# The documented API of this subpackage.
# isort: skip_file

from kcm_lite.reconcile.loop import ControllerContext as ControllerContext
from kcm_lite.reconcile.loop import Idle as Idle
from kcm_lite.reconcile.loop import Run as Run
from kcm_lite.controllers.registry import register_controller as register_controller
from kcm_lite.controllers.registry import unregister_controller as unregister_controller
from kcm_lite.reconcile.loop import new_client as new_client
from kcm_lite.controllers.context import Gates as Gates
