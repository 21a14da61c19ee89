# The documented API of this subpackage.
# isort: skip_file

from kcm_lite.manager.options import new_options as new_options
from kcm_lite.manager.config import new_config as new_config
from kcm_lite.manager.config import complete as complete
from kcm_lite.manager.validation import InvalidOptions as InvalidOptions
from kcm_lite.manager.featuregates import FeatureGates as FeatureGates
from kcm_lite.manager.start import gates_for as gates_for
