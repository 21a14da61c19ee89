"""Exported cells change the loaded package. These tests use small modules of their own."""

import functools
import importlib
import multiprocessing
import sys
import traceback
from concurrent.futures import ProcessPoolExecutor, ThreadPoolExecutor
from contextlib import closing

import pytest

import kcm_lite
from kcm_lite import notebook
from kcm_lite.notebook.live import SESSION, EditError
from kcm_lite.sim import Cluster
from kcm_lite.viz import sweep

CELL = """\
import functools
from dataclasses import dataclass

LIMIT = 1
OTHER = 1
DOUBLE = 2 * LIMIT
SENTINEL = object()
TABLE = {"a": 1}

def grow(size, limit=LIMIT):
    return size + limit

@functools.cache
def cached():
    return LIMIT * 100

class Base:
    def name(self):
        return "base"

@dataclass(frozen=True)
class Settings(Base):
    workers: int = 5

    def total(self):
        return self.workers * 3

    @property
    def label(self):
        return "plain"

DEFAULT = Settings()
"""
USER = """\
from kcm_lite import sample
from kcm_lite.sample import DEFAULT, OTHER, Settings, cached, grow
from kcm_lite.sample import LIMIT as ALIAS

LIMIT = 1
THROUGH_MODULE = sample.LIMIT + 10
COMPUTED = cached()
GROWN = grow(10)
HANDLERS = [grow]
HANDLERS.append(OTHER)

class Derived(Settings):
    def workers_of(self, settings=DEFAULT):
        return settings.workers
"""


@pytest.fixture(autouse=True)
def sample(tmp_path, monkeypatch):
    (tmp_path / "sample.py").write_text(f"# Generated from a notebook\n# %% cell\n{CELL}")
    (tmp_path / "sample_user.py").write_text(USER)
    monkeypatch.setattr(kcm_lite, "__path__", [*kcm_lite.__path__, str(tmp_path)])
    yield importlib.import_module("kcm_lite.sample")
    SESSION.restore()
    for name in ("sample", "sample_user"):
        sys.modules.pop(f"kcm_lite.{name}", None)
        vars(kcm_lite).pop(name, None)


@pytest.fixture
def user():
    return importlib.import_module("kcm_lite.sample_user")


def run(source, namespace=None):
    messages = SESSION.run_cell(source, "<cell>", {} if namespace is None else namespace)
    return " ".join(messages).replace("\n", " ")


def edit(old="", new="", namespace=None):
    assert old in CELL
    return run(f"#| export sample\n{CELL.replace(old, new)}", namespace)


def derived_values(user):
    return user.ALIAS, user.THROUGH_MODULE, user.COMPUTED, user.GROWN, user.sample.DOUBLE


def test_an_unedited_cell_is_silent_and_binds_the_packages_own_objects(sample):
    before, namespace = dict(vars(sample)), {}
    assert edit(namespace=namespace) == ""
    assert {"grow", "cached", "Settings", "SENTINEL", "dataclass"} < namespace.keys()
    assert all(value is before[name] is vars(sample)[name] for name, value in namespace.items())


def test_a_formatter_can_put_a_space_into_the_directive():
    assert run(f"# | export sample\n{CELL}") == ""


def test_a_function_changes_for_code_that_already_holds_it(user):
    assert "now uses your version of grow" in edit("size + limit", "size * 7")
    assert (user.HANDLERS[0](2), user.GROWN) == (14, 70)


def test_a_decorated_function_changes(user):
    edit("* 100", "* 3")
    assert user.cached() == user.COMPUTED == 3


def test_a_constant_reaches_imports_defaults_caches_and_derived_values(user):
    edit("LIMIT = 1", "LIMIT = 4")
    assert derived_values(user) == (4, 14, 400, 14, 8)
    assert user.LIMIT == user.OTHER == 1  # the same object before, but unrelated


def test_methods_and_properties_change_on_existing_instances(user):
    instance = user.Derived()
    edit("* 3", "* 4")
    assert instance.total() == 20
    edit('"plain"', "super().name().upper()")
    assert (instance.label, instance.total()) == ("BASE", 15)
    edit("def total", "def renamed")
    assert instance.renamed() == 15 and not hasattr(instance, "total")


def test_changed_fields_reach_subclasses_and_default_instances(user):
    edit("workers: int = 5", "workers: int = 2\n    burst: int = 9")
    assert (user.Derived().burst, user.Derived().workers_of()) == (9, 2)
    assert isinstance(user.DEFAULT, user.Settings)


def test_a_new_post_init_is_called(user):
    edit("    def total", "    def __post_init__(self):\n        1 / self.workers\n    def total")
    with pytest.raises(ZeroDivisionError):
        user.Settings(0)


def test_a_function_that_shadows_an_import_leaves_the_original_alone():
    from kcm_lite.reconcile import slowstart

    code = slowstart.slow_start_batch.__code__
    run("#| export controllers.replicaset.manage\nasync def slow_start_batch(): ...")
    assert slowstart.slow_start_batch.__code__ is code


def test_a_traceback_points_into_the_cell_even_without_an_edit(sample):
    edit()
    with pytest.raises(TypeError) as caught:
        sample.grow("text")
    frame = traceback.extract_tb(caught.tb)[-1]
    assert frame.filename == "<cell>"
    assert CELL.splitlines()[frame.lineno - 2] == "    return size + limit"


@pytest.mark.parametrize(
    ("old", "new", "error", "message"),
    [
        ("size + limit", "size +", SyntaxError, "invalid syntax"),
        ("size + limit", "sise + limit", EditError, "Line 12: 'sise'.*Did you mean 'size'"),
        ("size + limit", "mine", EditError, "cannot see the notebook's variables"),
        ("size + limit", "size / 0", ZeroDivisionError, "zero"),  # fails in another module
        ("Settings()", "Settings(1, 2)", TypeError, "positional"),
        ("Settings()", "await grow()", SyntaxError, "outside function"),
        ("DEFAULT = Settings()", "raise KeyboardInterrupt", KeyboardInterrupt, "not applied"),
    ],
)
def test_a_broken_edit_keeps_the_last_working_version(user, old, new, error, message):
    namespace = {"mine": 1}
    edit("LIMIT = 1", "LIMIT = 4", namespace)
    with pytest.raises(error, match=message):
        edit(old, new, namespace)
    assert derived_values(user) == (4, 14, 400, 14, 8)
    assert (user.grow(1), user.cached(), namespace["LIMIT"]) == (5, 400, 4)


def test_restore_brings_back_the_same_objects(sample, user, capsys):
    before, namespace = [dict(vars(module)) for module in (sample, user)], {}
    edit("int = 5", "int = 2", namespace)
    edit("DEFAULT =", "TABLE['b'] = 2\nNEW = 1\nDEFAULT =", namespace)
    edit("LIMIT = 1", "LIMIT = 4", namespace)
    notebook.restore()
    assert [vars(sample), vars(user)] == before
    assert (sample.TABLE, sample.grow(1), sample.cached()) == ({"a": 1}, 2, 100)
    assert (namespace["LIMIT"], namespace["Settings"]) == (1, sample.Settings)
    assert capsys.readouterr().out == "Restored kcm_lite.sample.\n"


def test_restore_reaches_a_module_that_was_imported_after_the_edit():
    edit("LIMIT = 1", "LIMIT = 4")
    user = importlib.import_module("kcm_lite.sample_user")
    assert derived_values(user) == (4, 14, 400, 14, 8)
    SESSION.restore()
    assert derived_values(user) == (1, 11, 100, 11, 2)


def test_running_the_original_cell_undoes_an_edit(user):
    edit("LIMIT = 1", "LIMIT = 4")
    assert edit() == "kcm_lite.sample uses the shipped LIMIT again."
    assert derived_values(user) == (1, 11, 100, 11, 2)


def test_an_edit_clears_the_notebooks_caches(sample):
    simulate = functools.cache(lambda: sample.grow(1))
    simulate.__module__ = "__main__"
    assert simulate() == 2
    edit("size + limit", "0", {"simulate": simulate})
    assert simulate() == 0
    SESSION.restore()
    assert simulate() == 2


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("def grow", "def expand", "No effect yet: nothing in kcm_lite uses expand"),
        ("def grow", "def expand", "No effect: removing grow from this cell"),
        ("OTHER = 1", "OTHER = 2", "No effect on line 10 of kcm_lite.sample_user"),
        ("DEFAULT =", "TABLE.clear()\nDEFAULT =", "Line 33 is not a definition"),
    ],
)
def test_an_edit_without_its_full_effect_says_so(user, old, new, message):
    assert message in edit(old, new)


@pytest.mark.parametrize(
    ("first_line", "message"),
    [
        ("#| export sim.cluster", "not generated from a notebook"),
        ("#| export reconcil.slowstart", "no package.*Did you mean 'reconcile.slowstart'"),
        ("#| export", "must start with"),
        ("import os\n#| export sample", "The first line is 'import os'"),
    ],
)
def test_a_wrong_directive_is_rejected(first_line, message):
    with pytest.raises(EditError, match=message):
        run(f"{first_line}\nX = 1")


def test_a_new_module_exists_only_in_memory(sample):
    assert "Created the new module" in run("#| export mine\nFACTOR = 6")
    edit("LIMIT = 1", "from kcm_lite.mine import FACTOR\nLIMIT = FACTOR")
    run("#| export mine\nFACTOR = 7")
    assert sample.DOUBLE == 14
    SESSION.restore()
    with pytest.raises(ModuleNotFoundError):
        importlib.import_module("kcm_lite.mine")


def test_compare_edit_previews_the_suggestion_until_there_is_an_edit(sample):
    def compare(old="LIMIT = 1"):
        return notebook.compare_edit(lambda: sample.DOUBLE, "sample", old, "LIMIT = 3")

    assert (compare(), sample.DOUBLE) == ({"shipped code": 2, "suggested edit": 6}, 2)
    with pytest.raises(ValueError, match="occurs 4 times"):
        compare("LIMIT")
    edit("LIMIT = 1", "LIMIT = 4")
    assert (compare(), sample.DOUBLE) == ({"shipped code": 2, "your edit": 8}, 8)


def test_a_sweep_does_not_lose_edits_silently(monkeypatch):
    monkeypatch.setattr(multiprocessing, "get_start_method", lambda allow_none: "spawn")
    monkeypatch.setattr(multiprocessing, "get_all_start_methods", lambda: ["spawn"])
    monkeypatch.setattr(sweep, "is_worth", lambda *_: True)
    edit("size + limit", "size * 7")
    grow = sys.modules["kcm_lite.sample"].grow
    with pytest.warns(UserWarning, match="would not have your edits"):
        assert list(sweep.sweep(grow, {"size": [1, 2]})["value"]) == [7, 14]
    with ThreadPoolExecutor() as pool:
        assert list(sweep.sweep(grow, {"size": [1]}, pool)["value"]) == [7]


@pytest.mark.skipif(sys.platform != "linux", reason="only Linux forks its workers")
@pytest.mark.filterwarnings("ignore:.*fork:DeprecationWarning")
def test_a_sweep_does_not_use_workers_that_lack_the_last_edit():
    with ProcessPoolExecutor(1, multiprocessing.get_context("fork")) as pool:
        edit("size + limit", "size * 7")
        pool.submit(int).result()
        edit("size + limit", "size * 8")
        with pytest.warns(UserWarning, match="runs in this process"):
            frame = sweep.sweep(sys.modules["kcm_lite.sample"].grow, {"size": [1]}, pool)
    assert list(frame["value"]) == [8]


def test_live_cells_need_a_kernel():
    with pytest.raises(RuntimeError, match="need an IPython kernel"):
        notebook.enable_live_cells()


@pytest.mark.slow
def test_the_released_definition_of_the_registry_still_runs_a_cluster():
    cell = """#| export apiserver.registry
@dataclass(slots=True)
class Registry:
    clock: Clock
    store: Store
    rng: random.Random
    trace: Trace | None
    plugins: tuple[Plugin, ...]
    chains: dict = field(default_factory=dict)
    reserved: set = field(default_factory=set)
"""
    spec = {"priorityClassName": "unknown", "containers": [{"name": "web", "image": "web:1"}]}
    try:
        SESSION.apply(cell, "<cell>")
        with closing(Cluster()) as cluster:
            cluster.apply(
                {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec}
            )
            cluster.settle(until=60)
            assert cluster.object("pod/web").status.phase == "Running"
    finally:
        SESSION.restore()
