"""Implementation of ``kcm-lite simulate`` and ``kcm-lite controller-manager``.

``kcm_lite.cli`` parses the command line and calls this package.
"""
