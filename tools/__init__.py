"""The maintainers' commands, and ``kcm_book``, which builds the site. ``README.md`` has a map.

``kcm_book`` is not installed, so that each checkout uses its own copy. A command that runs as
``python tools/NAME.py`` finds it in its own folder, and Sphinx finds it through ``_config.yml``.
Any other program must run ``import tools`` first, which adds this folder to ``sys.path``.
``python -m tools.NAME`` and the tests do that.
"""

import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parent))
