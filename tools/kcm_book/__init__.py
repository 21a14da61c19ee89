"""The book's Sphinx extension, and the code that the commands in ``tools/`` share.

``tools/README.md`` says what each folder is for, and where its code runs.
"""

import sys
from typing import Any

from kcm_book import generated

# A damaged file stops a command while it imports, which is too early for its main().
sys.excepthook = generated.explain_crash


def setup(app: Any) -> dict[str, Any]:
    """Register everything with Sphinx."""
    generated.require_intact()
    # The import takes seconds, and the tools of make export need only a few of the modules.
    from kcm_book import extension

    return extension.setup(app)
