"""Shared fixtures, and the Hypothesis profiles.

Hypothesis tries the same examples in every run, without a limit on real time.
``pytest --hypothesis-profile=search`` looks for new ones.
"""

import gc
import os

import pytest

try:
    from hypothesis import HealthCheck, given, is_hypothesis_test, settings, strategies
except ModuleNotFoundError:  # requirements.txt has pytest, but not what the tests import
    raise SystemExit(
        "The tests need the development requirements. Run make test, or install them with:\n"
        "  pip install -r requirements-dev.txt"
    ) from None

from kcm_lite import Cluster, Sandbox
from tests.support.ports import reserved_port
from tests.support.tools import ROOT
from tests.support.trials import trials

# These folders rarely wait for a server. The last has short files, so the workers finish together.
RUN_LAST = [
    "package/mini",
    "package/fuzz",
    "fidelity/convergence",
    "fidelity/recorded_runs",
    "fidelity/recorded_functions",
    "package/controllers",
    "package/whatif",
    "package/cli",
]

settings.register_profile(
    "same",
    deadline=None,
    derandomize=True,
    suppress_health_check=[HealthCheck.too_slow],
    max_examples=trials(40, full=100),
)
settings.register_profile(
    "search", settings.get_profile("same"), derandomize=False, max_examples=100
)
settings.load_profile("same")

# Frequent garbage collections are expensive in a process that has imported every test.
gc.set_threshold(200_000)
# The same for kernels.
os.environ["PYTHONSTARTUP"] = str(ROOT / "tools/kcm_book/kernel/in_kernel.py")


def pytest_itemcollected(item):
    if is_hypothesis_test(item.obj) or "control_plane" in item.fixturenames:
        item.add_marker("slow")
    if item.get_closest_marker("book") and not item.path.is_relative_to(ROOT / "tests/browser"):
        raise pytest.UsageError(f"{item.nodeid}: CI runs book tests only in tests/browser")


def pytest_collection_modifyitems(items):
    """End with tests that keep a core busy. In CI, the browser runs while the others wait."""
    positions = {ROOT / "tests" / name: index for index, name in enumerate(RUN_LAST, start=1)}
    items.sort(key=lambda item: max(positions.get(folder, 0) for folder in item.path.parents))


def pytest_report_teststatus(report):
    """Name a failed test in the line of dots, because the summary can be an hour away."""
    if report.failed and report.when == "call":
        return "failed", f"F({report.nodeid})", "FAILED"
    return None


def pytest_collection_finish():
    # Its first test looks for references to its random generator, and would miss the frozen ones.
    given(strategies.none())(lambda value: None)()
    gc.freeze()  # later collections skip the modules and the test items
    if settings().derandomize:
        # Hypothesis also tries the constants in the modules that have been imported so far. Those
        # depend on which tests a worker has run, and there is no setting to turn this off.
        is_local = "hypothesis.internal.conjecture.providers.is_local_module_file"
        pytest.MonkeyPatch().setattr(is_local, lambda path: False)


# Even an idle API server uses about 4% of a core, so it does not last for the whole session.
@pytest.fixture(scope="module")
def control_plane(tmp_path_factory):
    """An admin client of a real API server; its ``kubeconfig`` is for other clients."""
    from tests.support.controlplane import control_plane

    with control_plane(tmp_path_factory.mktemp("control-plane")) as client:
        yield client


@pytest.fixture
def free_port():
    """A port on 127.0.0.1 that is reserved for the test's server."""
    with reserved_port() as port:
        yield port


@pytest.fixture
def bare_cluster():
    """A cluster without controllers."""
    cluster = Cluster(controllers=())
    yield cluster
    cluster.close()


@pytest.fixture
def sandbox():
    with Sandbox() as sandbox:
        yield sandbox


@pytest.fixture
def intended_notes(monkeypatch):
    """Keep the notes that a test provokes out of pytest's summary."""
    monkeypatch.setattr("kcm_lite.sim.input.notes.LISTENERS", [])


@pytest.fixture
def in_tmp_path(tmp_path, monkeypatch):
    """Run the test in its own temporary directory."""
    monkeypatch.chdir(tmp_path)


@pytest.fixture(scope="module")
def kernel():
    """A real Jupyter kernel."""
    from tests.support.front_end import started_kernel  # the quick tests need no Jupyter

    with started_kernel() as kernel:
        yield kernel
