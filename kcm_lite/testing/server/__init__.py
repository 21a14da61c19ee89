"""Run and control ``kcm-lite serve`` in a subprocess."""
