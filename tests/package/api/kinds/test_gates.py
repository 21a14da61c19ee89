"""Defaulting and validation read the feature gates of the API server that calls them."""

import re

from kcm_lite.api.kinds.gates import is_enabled
from kcm_lite.manager.featuregates import FeatureGates
from tests.support.tools import ROOT


def test_without_a_server_the_gates_are_those_of_the_default_release():
    source = "".join(path.read_text("utf-8") for path in ROOT.glob("kcm_lite/**/*.py"))
    names = set(re.findall(r'\bis_enabled\("(\w+)"\)', source))
    assert "HPAScaleToZero" in names
    assert set(filter(is_enabled, names)) == set(filter(FeatureGates().enabled, names))
