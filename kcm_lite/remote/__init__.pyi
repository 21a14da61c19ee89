# The documented API of this subpackage.
# isort: skip_file

from kcm_lite.client.kubeconfig import Access as Access
from kcm_lite.client.kubeconfig import BadKubeconfig as BadKubeconfig
from kcm_lite.client.kubeconfig import read_access as read_access
from kcm_lite.remote.transport import HttpTransport as HttpTransport
