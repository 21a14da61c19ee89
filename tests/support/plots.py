"""Wait for a plotly figure in a browser."""

from typing import Any

from playwright.sync_api import Locator

TRACES = """
(box) => {
  const traces = box.querySelector(".js-plotly-plot:has(.main-svg)")?._fullData;
  if (!traces) return false;
  const flat = (value) => (typeof value === "object" ? [...value] : value);
  const values = (trace, name) => [...trace[name] ?? []].flatMap(flat);
  const [x, y, z] = ["x", "y", "z"].map((name) => traces.map((trace) => values(trace, name)));
  return CONDITION;
}
"""


def wait_until(element: Locator, predicate: str, argument: Any = None) -> None:
    """Wait until a JavaScript function of the element and the argument returns true."""
    element.page.wait_for_function(
        f"(args) => ({predicate})(...args)",
        arg=[element.element_handle(), argument],
    )
