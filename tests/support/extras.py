"""Skip the tests of an optional library that some versions of Python cannot install."""

import pytest

from kcm_lite.api.custom import cel
from kcm_lite.util.extras import install_hint

needs_cel = pytest.mark.skipif(
    not cel.is_installed(), reason=f"cel-expr-python is not installed; {install_hint('cel')}"
)
