import pytest


@pytest.fixture(scope="module")
def kernel():
    from tests.book.running_cells.front_end import started_kernel  # the quick tests need no Jupyter

    with started_kernel() as kernel:
        yield kernel
