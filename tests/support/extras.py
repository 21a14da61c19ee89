"""Skip the tests of an optional library that some versions of Python cannot install."""

import pytest

from kcm_lite._extras import install_hint
from kcm_lite.api._custom import cel

needs_cel = pytest.mark.skipif(
    not cel.is_installed(), reason=f"cel-expr-python is not installed; run {install_hint('cel')}"
)
