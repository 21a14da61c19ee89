"""Let ``python -m tools.NAME`` find ``kcm_book.py`` here, as ``python tools/NAME.py`` does."""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent))
