# The documented API of this subpackage.
# isort: skip_file

# Control loops
from kcm_lite.reconcile.loop import ControlLoop as ControlLoop
from kcm_lite.reconcile.worker import start_workers as start_workers
from kcm_lite.reconcile.expectations import ControllerExpectations as ControllerExpectations
from kcm_lite.reconcile.expectations import (
    UIDTrackingControllerExpectations as UIDTrackingControllerExpectations,
)
from kcm_lite.reconcile.slowstart import slow_start_batch as slow_start_batch

# Pods
from kcm_lite.reconcile.podcontrol import get_pod_from_template as get_pod_from_template
from kcm_lite.reconcile.podcontrol import new_controller_ref as new_controller_ref
from kcm_lite.reconcile.podutil import is_pod_ready as is_pod_ready
from kcm_lite.reconcile.podutil import is_pod_active as is_pod_active
from kcm_lite.reconcile.podutil import filter_active_pods as filter_active_pods
from kcm_lite.reconcile.podutil import filter_pods_by_owner as filter_pods_by_owner
from kcm_lite.reconcile.podutil import index_by_pod_controller as index_by_pod_controller
from kcm_lite.reconcile.podutil import POD_CONTROLLER_INDEX as POD_CONTROLLER_INDEX
