"""Typed, immutable Kubernetes API objects, with YAML parsing, defaulting and validation.

Any other subpackage can import this one, which depends only on ``util``.
"""

from kcm_lite.util.exports import lazy_exports

__all__, __getattr__, __dir__ = lazy_exports(__name__)
