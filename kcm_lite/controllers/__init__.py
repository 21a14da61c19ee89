"""The controllers, one per package. `kcm_lite.controllers.context` registers them.

Most packages have the same layout: ``types`` (state and feature gates), ``handlers`` (informer
event handlers), ``sync`` (the reconcile logic) and ``status`` (status updates). Shared code is in
`kcm_lite.reconcile`.
"""
