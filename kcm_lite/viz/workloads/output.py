"""The last step of `plot`. This module imports little, because every run on the site needs it."""

from collections.abc import Callable
from importlib import import_module
from typing import Any

from kcm_lite.util.extras import install_hint


def require(function: str, library: str) -> None:
    """Raise an error that says how to install a library, if that is missing."""
    try:
        import_module(library)
    except ImportError as error:
        text = f"{function} needs {library}; {install_hint('viz')}"
        raise ModuleNotFoundError(text, name=library) from error


def _plotly_figure(figure: dict[str, Any]) -> Any:
    require("plot", "plotly")
    import plotly.graph_objects as go

    from kcm_lite.viz.jupyter import NO_UPLOAD

    return go.Figure(figure).update_layout(NO_UPLOAD)


new_figure: Callable[[dict[str, Any]], Any] = _plotly_figure
"""Makes the result of `plot` from plotly.js JSON. The static site replaces it."""
