"""Typed, immutable Kubernetes API objects, with YAML parsing, defaulting and validation.

Any other subpackage can import this one, which depends on none of them.
"""
