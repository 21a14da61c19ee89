# The documented API of this subpackage.
# isort: skip_file

from kcm_lite.testing.assertions import assert_converges as assert_converges
from kcm_lite.testing.assertions import assert_eventually as assert_eventually
from kcm_lite.testing.assertions import assert_expected as assert_expected
from kcm_lite.testing.assertions import assert_never_fewer as assert_never_fewer
from kcm_lite.testing.assertions import assert_never_more as assert_never_more
from kcm_lite.testing.faultsearch.command import assert_fault_tolerant as assert_fault_tolerant
from kcm_lite.testing.permissions import missing_permissions as missing_permissions
from kcm_lite.testing.podcounts import pod_counts as pod_counts
from kcm_lite.testing.podwatch import PodWatch as PodWatch
from kcm_lite.testing.podwatch import watch_pods as watch_pods
