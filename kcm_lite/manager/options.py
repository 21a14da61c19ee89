# Generated from book/kubernetes/03_options_in_depth.ipynb by tools/tangle.py; edit it there.

"""Options, which refer to settings in the component config so that flags can overwrite them.

See: chapter *Options in depth*; upstream ``cmd/kube-controller-manager/app/options``.
"""

from kcm_lite.manager.groups import (
    KubeControllerManagerConfiguration,
    KubeControllerManagerOptions,
)
from kcm_lite.manager.settings import set_defaults, to_internal

# %% book/kubernetes/03_options_in_depth.ipynb#options-imports
NAME = "kube-controller-manager"
PORT = 10257


# %% book/kubernetes/03_options_in_depth.ipynb#45ccc3d6
def new_options(
    component: KubeControllerManagerConfiguration | None = None,
) -> KubeControllerManagerOptions:
    """Return options that share their groups with a component config.

    Args:
        component: The config that flags will modify; by default, a new one.
    """
    options = KubeControllerManagerOptions()
    groups = vars(component or new_default_component_config())
    vars(options).update(groups)  # the same objects, not copies
    options.authentication.remote_kubeconfig_file_optional = True
    options.authorization.remote_kubeconfig_file_optional = True
    options.secure_serving.cert_directory = ""  # the certificate stays in memory
    options.secure_serving.pair_name = NAME
    options.secure_serving.bind_port = PORT
    ignored = [("", "events"), ("events.k8s.io", "events")]
    options.garbage_collector_controller.gc_ignored_resources = ignored
    options.generic.leader_election.resource_name = NAME
    options.generic.leader_election.resource_namespace = "kube-system"
    return options


# %% book/kubernetes/03_options_in_depth.ipynb#46053092
def new_default_component_config() -> KubeControllerManagerConfiguration:
    """Return a new component config that holds the default values."""
    kind = KubeControllerManagerConfiguration
    versioned = set_defaults(kind, {})
    return to_internal(kind, versioned)
