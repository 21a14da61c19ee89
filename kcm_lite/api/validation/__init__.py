"""API object validation, with upstream's error messages. `field` defines the error types.

The API server runs these checks through `kcm_lite.api._kinds.strategy`.
"""
