"""Say which pages the tools maintain. They leave an author's ordinary pages as they are."""

import re
from pathlib import Path

from kcm_lite.workbook.cells import NOTEBOOKS, OPERATOR_CHAPTERS

ROOT = Path(__file__).resolve().parents[2]
LIST = ROOT / "tools/house_pages.txt"
LISTED = LIST.read_text(encoding="utf-8").splitlines()[1:]
CHAPTERS = [f"book/{name}.ipynb" for name in NOTEBOOKS]
HOUSE_PAGES = list(dict.fromkeys([*CHAPTERS[: max(OPERATOR_CHAPTERS)], *filter(None, LISTED)]))
"""The pages that follow the house style."""
WITH_OUTPUTS = [
    *CHAPTERS,
    "book/kubernetes/00a_follow_the_calls.ipynb",
    "book/kubernetes/01_startup_in_depth.ipynb",
    "book/kubernetes/03_options_in_depth.ipynb",
    "book/kubernetes/08_work_queue.ipynb",
    "book/kubernetes/09_replicaset_in_depth.ipynb",
    "book/kubernetes/11_job_in_depth.ipynb",
    "book/kubernetes/13_deployment_in_depth.ipynb",
    "book/kubernetes/17_expectations_in_depth.ipynb",
    "book/guides/use_the_python_library.ipynb",
    "book/reference/all_52_controllers.ipynb",
    "book/reference/fidelity.ipynb",
]
OTHERS = [page for page in HOUSE_PAGES if page not in CHAPTERS and (ROOT / page).exists()]
LESSONS = [page for page in OTHERS if re.fullmatch(r"book/(kubernetes|guides)/.*\.ipynb", page)]
"""The other notebooks whose examples run on the site by the first part's rule."""
WITHOUT_OUTPUTS = [page for page in OTHERS if page.endswith(".ipynb") and page not in WITH_OUTPUTS]
JUPYTER_NOTICE = (
    '<p class="kcm-jupyter">In JupyterLab, start with <b>Run &gt; Run All Cells</b>, '
    "also after a kernel restart. On Binder, "
)
MAINTAINED = sorted(ROOT / page for page in WITH_OUTPUTS + WITHOUT_OUTPUTS)
"""The notebooks that the export can rewrite."""
