"""Let ``python -m tools.NAME`` and the tests find ``kcm_book``, as a script here does."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent))
