"""The CEL rules of a CRD are type-checked when the CRD is created."""

import pytest

from tests.support.extras import needs_cel
from tests.support.library import cluster_after
from tests.support.manifests import crd


@needs_cel
def test_the_argument_of_is_less_than_is_type_checked():
    def widgets(argument):
        rule = {"rule": f"quantity('1').isLessThan({argument})"}
        return crd("rules", {"x-kubernetes-validations": [rule]})

    cluster_after(widgets("quantity('3')"), 0)
    with pytest.raises(ValueError, match="no matching overload"):
        cluster_after(widgets("3"), 0)
