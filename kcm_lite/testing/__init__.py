"""A pytest plugin and assertions for testing your own manifests, controllers and operators.

The ``plugin`` module defines the fixtures, which pytest discovers automatically. The ``assertions``
module works with any test runner.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
