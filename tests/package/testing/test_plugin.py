"""The pytest plugin in a pytest of its own, as users have it."""

import json
import re
import subprocess
import sys
from pathlib import Path

import pytest

from kcm_lite import workload
from tests.support.plugin import run_pytest
from tests.support.programs import require
from tests.support.trials import marked

pytestmark = pytest.mark.slow

ROOT = Path(__file__).parents[3]
CHECK = ROOT / "examples" / "rollout_check"


def test_plans_are_parameters_and_markers_hold_the_arguments(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(
        """
import pytest

@pytest.mark.kcm_cluster(nodes=5, seed=3)
@pytest.mark.kcm_faults(calm=[], crash={"fault": "crashManager", "at": 1})
def test_it(kcm_cluster, kcm_faults):
    kcm_cluster.run_for(5)
    assert len(kcm_cluster.machines.by_name) == 5
    assert ("crash" in str(kcm_cluster.timeline())) == bool(kcm_faults)

def test_plain(kcm_cluster):
    assert kcm_cluster.now == 0
"""
    )
    code, said = run_pytest(tmp_path, "-v")
    assert code == 0, said
    assert "test_it[calm] PASSED" in said
    assert "test_it[crash] PASSED" in said
    assert "3 passed" in said


@pytest.mark.parametrize(
    ("marker", "message"),
    [
        ("kcm_faults({})", "takes plans as keyword arguments"),
        ("kcm_faults(bad={'fault': 'crashManger'})", 'did you mean "crashManager"'),
        ("kcm_cluster(profile={'strat': 1})", "strat"),
    ],
)
def test_a_mistake_in_a_marker_is_named(tmp_path: Path, marker: str, message: str) -> None:
    test = f"import pytest\n@pytest.mark.{marker}\ndef test_it(kcm_cluster): pass\n"
    (tmp_path / "test_it.py").write_text(test)
    code, said = run_pytest(tmp_path)
    assert code != 0
    assert message in said


def test_a_note_is_in_the_summary_and_fails_nothing(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(
        "from kcm_lite.testing import assert_converges\n"
        "def test_empty(kcm_cluster): assert_converges(kcm_cluster, within=1)\n"
        "def test_other(): pass\n"
    )
    code, said = run_pytest(tmp_path, "-q", "-Werror", "--log-level=ERROR")
    assert code == 0, said
    assert re.search(r"kcm-lite notes =+\n\S*::test_empty\n  assert_converges: .*\n2 passed", said)


def test_an_unused_plugin_costs_nothing(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(
        "import re, sys\ndef test_it():\n"
        "    heavy = r'kcm_lite[.](?!(testing|util)\\b)'\n"
        "    loaded = {m.removeprefix('kcm_lite.') for m in sys.modules if re.match(heavy, m)}\n"
        "    assert loaded == {'sim', 'sim.input', 'sim.input.notes'}\n"
        "    assert 'msgspec' not in sys.modules\n"
    )
    code, said = run_pytest(tmp_path)
    assert code == 0, said


OLD_VERSIONS = {
    "pytest": "import pytest\ndel pytest.version_tuple\n",
    "pluggy": """import pytest
hookimpl = pytest.hookimpl
def old(function=None, hookwrapper=False, tryfirst=False, trylast=False):
    return hookimpl(function, hookwrapper=hookwrapper, tryfirst=tryfirst, trylast=trylast)
pytest.hookimpl = old
""",
}


@pytest.mark.parametrize("old", OLD_VERSIONS)
def test_an_old_version_fails_only_the_tests_that_request_a_fixture(tmp_path, old):
    fixtures = ["tmp_path", "kcm_cluster", "kcm_faults", "kcm_served", "kcm_namespace"]
    tests = (f"def test_{name}({name}): pass\n" for name in fixtures)
    marked = "import pytest\n@pytest.mark.kcm_served\ndef test_marked(): pass\n"
    (tmp_path / "test_it.py").write_text(marked + "".join(tests))
    (tmp_path / "old.py").write_text(OLD_VERSIONS[old])
    _, output = run_pytest(tmp_path, "-Werror", "-rN", PYTEST_ADDOPTS="-p old")
    assert "1 passed, 5 errors" in output
    assert len(re.findall(r"(?m)^E .*require pytest>=7 and pluggy>=1", output)) == 5


def test_an_unrelated_run_passes_without_dependencies_and_with_warnings_as_errors(tmp_path):
    metadata = tmp_path / "kcm_lite-0.dist-info"
    metadata.mkdir()
    (metadata / "METADATA").write_text("Name: kcm-lite\nVersion: 0\n")
    (metadata / "RECORD").write_text("kcm_lite/__init__.py,,\n")
    (metadata / "entry_points.txt").write_text("[pytest11]\nkcm-lite = kcm_lite.testing.plugin\n")
    (tmp_path / "kcm_lite").symlink_to(ROOT / "kcm_lite")
    (tmp_path / "conftest.py").write_text("from kcm_lite.testing.plugin import pytest_configure\n")
    (tmp_path / "test_it.py").write_text(
        "import pytest\n@pytest.fixture\ndef kcm_served(): return 1\n"
        "def test_it(kcm_served): assert kcm_served == 1\n"
    )
    program = (
        "import sys; sys.modules.update(msgspec=None, yaml=None, aiohttp=None)\n"
        "import kcm_lite, pytest; sys.exit(pytest.main(['-Werror', 'test_it.py']))"
    )
    subprocess.run([sys.executable, "-c", program], cwd=tmp_path, check=True, timeout=120)


def test_the_example_fails_a_change_whose_rollout_dips(tmp_path: Path) -> None:
    def git(*words: str) -> None:
        who = ("-c", "user.name=test", "-c", "user.email=test@example.com")
        subprocess.run(
            [require("git"), *who, *words], cwd=tmp_path, check=True, capture_output=True
        )

    manifest, test = tmp_path / "deploy" / "shop.yaml", CHECK / "test_rollouts.py"
    text = (ROOT / "examples" / "deployment.yaml").read_text()
    manifest.parent.mkdir()
    manifest.write_text(text)
    (tmp_path / test.name).write_text(test.read_text())
    git("init", "-q")
    git("add", ".")
    git("commit", "-q", "-m", "first")
    manifest.write_text(text.replace("shop:1", "shop:2"))
    code, said = run_pytest(tmp_path, BASE="HEAD")
    assert code == 0, said
    assert "kcm-lite notes" not in said
    bold = text.replace("shop:1", "shop:2").replace("maxUnavailable: 25%", "maxUnavailable: 100%")
    manifest.write_text(bold)
    code, said = run_pytest(tmp_path, BASE="HEAD")
    assert code == 1
    assert "available pods, expected at least 8" in said


@pytest.mark.parametrize("cure", marked(["command", "name", "nothing"], usual=["command"]))
def test_the_example_passes_a_change_that_cures_its_base(tmp_path, cure):
    def write(command, name):
        job = workload("Job", name, command=command, backoffLimit=0, ttlSecondsAfterFinished=1)
        web = workload("Deployment", name, command=f"sleep 8; {command} && sleep inf")
        (tmp_path / "deploy" / "all.yaml").write_text(f"{json.dumps(job)}\n---\n{json.dumps(web)}")

    (tmp_path / "deploy").mkdir()
    (tmp_path / "test_it.py").write_text((CHECK / "test_rollouts.py").read_text())
    write("false", "a")
    git = [require("git"), "-c", "user.name=test", "-c", "user.email=test@example.com"]
    for words in ["init", "-q"], ["add", "."], ["commit", "-qm", "first"]:
        subprocess.run([*git, *words], cwd=tmp_path, check=True, capture_output=True)
    write("false" if cure == "nothing" else "true", "b" if cure == "name" else "a")
    code, said = run_pytest(tmp_path, BASE="HEAD")
    assert code == (cure == "nothing"), said
    assert ("Job/a has failed" in said) == (cure == "nothing")


UNFIRED = """
import pytest

IDLE = {"fault": "callError", "error": "internal", "resource": "jobs", "verb": "patch", "at": 1}
CRASH = {"fault": "crashManager", "at": 500}

def advance(cluster, seconds):
    (getattr(cluster, "advance", None) or cluster.run_for)(seconds)

@pytest.fixture
def runs_afterward(CLUSTER):
    yield
    advance(CLUSTER, 600)

@pytest.mark.kcm_faults(
    fails_idle=IDLE,
    fails_late=[{"fault": "crashManager"}, CRASH | {"restartAfter": "5s"}],
    fails_chaos={"fault": "podChaos", "every": [5, 9]},
    may=[IDLE | {"rate": "5%"}, {"fault": "crashManager", "afterWrite": 9000}],
)
def test_plan(CLUSTER):
    advance(CLUSTER, 10)

@pytest.mark.kcm_faults(fires=CRASH, errs=IDLE)
def test_teardown(runs_afterward):
    pass

@pytest.mark.kcm_faults(skips=IDLE)
def test_skipped(runs_afterward):
    pytest.skip()
"""


@pytest.mark.parametrize(
    "fixture", ["kcm_cluster", pytest.param("kcm_served", marks=pytest.mark.full), "kcm_namespace"]
)
def test_a_test_fails_if_a_certain_fault_never_fires(tmp_path, fixture):
    (tmp_path / "test_it.py").write_text(UNFIRED.replace("CLUSTER", fixture))
    _, said = run_pytest(tmp_path)
    assert re.findall(r"(?m)^(FAILED|ERROR) .*\[(\w+)\]", said) == [
        ("FAILED", "fails_idle"),
        ("FAILED", "fails_late"),
        ("FAILED", "fails_chaos"),
        ("ERROR", "errs"),
    ], said
    assert "a fault of kcm_faults never fired" in said


def test_a_served_cluster_is_where_kubeconfig_leads(tmp_path: Path) -> None:
    (tmp_path / "test_it.py").write_text(
        """
import json, os, ssl, urllib.request
import pytest
from kcm_lite.client.kubeconfig import read_access

@pytest.mark.kcm_served(nodes=2)
def test_it(kcm_served):
    assert os.environ["KUBECONFIG"] == str(kcm_served.kubeconfig)
    access = read_access(kcm_served.kubeconfig)
    assert access.server.startswith("https://127.0.0.1:")
    headers = {"Authorization": f"Bearer {access.token}"}
    request = urllib.request.Request(access.server + "/api/v1/nodes", headers=headers)
    context = ssl.create_default_context(cadata=access.authority.decode())
    with urllib.request.urlopen(request, context=context) as answer:
        assert len(json.load(answer)["items"]) == 2

@pytest.mark.kcm_served("nowhere.yaml")
def test_bad(kcm_served): pass
"""
    )
    code, said = run_pytest(tmp_path)
    assert code == 1
    assert "1 passed, 1 error" in said, said
    assert "RuntimeError: kcm-lite serve did not start: kcm-lite: nowhere.yaml" in said


def test_a_test_fails_if_its_server_dies(tmp_path):
    (tmp_path / "test_it.py").write_text(
        "def test_it(kcm_served):\n    kcm_served.process.kill()\n    kcm_served.process.wait()\n"
    )
    code, said = run_pytest(tmp_path)
    assert code == 1 and "1 failed in" in said, said
    assert "kcm-lite serve died" in said and "Serving a simulated cluster" in said
