"""The user agents and flags of the volume controllers, which registration needs without them."""

BINDER = "persistent-volume-binder"
SYNC_PERIOD = "pvclaimbinder-sync-period"
DYNAMIC_PROVISIONING = "enable-dynamic-provisioning"

ATTACH_DETACH = "attachdetach-controller"
DISABLE_FORCE_DETACH = "disable-force-detach-on-timeout"
DISABLE_RECONCILE_SYNC = "disable-attach-detach-reconcile-sync"

EPHEMERAL = "ephemeral-volume-controller"
EPHEMERAL_WORKERS = "concurrent-ephemeralvolume-syncs"

EXPANDER = "expand-controller"
PROTECTION = "pv-protection-controller"
