"""Make ``kcm_book`` importable, for pytest and for commands such as ``python -m tests.golden``."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "_ext"))
