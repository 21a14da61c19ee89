"""Let the commands in this folder import ``_ext/kcm_book``, which is not installed.

Python looks for a module in the script's folder first. It finds this one, which replaces itself
with the package, and lets every command name a damaged file or a missing library instead of
showing a traceback.
"""

import importlib
import sys
from pathlib import Path

if __name__ == "kcm_book":
    sys.path.insert(0, str(Path(__file__).resolve().parents[1] / "_ext"))
    del sys.modules[__name__]
    sys.excepthook = importlib.import_module("kcm_book.generated").explain_crash
