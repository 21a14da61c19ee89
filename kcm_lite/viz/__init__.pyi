# The documented API of this subpackage.
# isort: skip_file

from kcm_lite.viz.workloads.api import plot as plot
from kcm_lite.viz.workloads.api import to_pandas as to_pandas
from kcm_lite.viz.explorer import Explorer as Explorer
from kcm_lite.viz.explorer import Control as Control
from kcm_lite.viz.show import captioned as captioned
from kcm_lite.viz.show import table as table
from kcm_lite.viz.rollouts import rollout_figure as rollout_figure
from kcm_lite.viz.spacetime import space_time as space_time
from kcm_lite.viz.film.show import whole_cluster as whole_cluster
from kcm_lite.viz.film.show import work_queue as work_queue
