"""The package's modules."""

from pathlib import Path

import kcm_lite


def source_modules():
    """Return the dotted name of each file and folder."""
    root = Path(kcm_lite.__file__).parent
    paths = (path.relative_to(root.parent).with_suffix("") for path in root.rglob("*.py"))
    return sorted(".".join(path.parts).removesuffix(".__init__") for path in paths)
