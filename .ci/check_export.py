"""Edit a notebook, export the package, and run it in a new virtual environment.

Run this with only binder/requirements.txt installed, as on Binder.
"""

import subprocess
import sys
import tempfile
from contextlib import chdir
from pathlib import Path

from kcm_lite.notebook import export_package

PRINT_BATCHES = """
from collections import Counter
from kcm_lite import Cluster
from kcm_lite.sim.manifests.examples import FOLDER
from kcm_lite.trace import ApiWrite

cluster = Cluster(qps=0)
cluster.apply((FOLDER / "web.yaml").read_text().replace("replicas: 3", "replicas: 15"))
cluster.run_for(5)
writes = cluster.trace.of(ApiWrite, resource="pods", verb="create", subresource="")
print(*Counter(write.t for write in writes).values())
"""


def output(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True).strip()


def main() -> None:
    root = Path(__file__).resolve().parents[1]
    with tempfile.TemporaryDirectory() as scratch, chdir(scratch):
        output("git", "clone", "-q", root, "clone")
        with chdir("clone/book/kubernetes"):
            notebook = Path("09_replicaset_in_depth.ipynb")
            notebook.write_bytes(notebook.read_bytes().replace(b"2 * size", b"10 * size"))
            wheel = export_package().resolve()
            assert output("git", "status", "--short") == f"M {notebook}"
        output(sys.executable, "-m", "venv", "elsewhere")
        output("elsewhere/bin/pip", "install", "--disable-pip-version-check", wheel)
        assert output(sys.executable, "-c", PRINT_BATCHES) == "1 2 4 8"
        assert output("elsewhere/bin/python", "-c", PRINT_BATCHES) == "1 10 4"
        assert "+edit" in output("elsewhere/bin/kcm-lite", "--version")


if __name__ == "__main__":
    main()
