"""Animations of recorded runs: a cluster's components and the messages between them.

``show`` has the entry points that the book uses. ``cluster`` reads a trace, ``tell`` narrates each
step, and ``page`` turns the result into self-contained HTML.
"""
