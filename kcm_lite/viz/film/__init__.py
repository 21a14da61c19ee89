"""Animations of recorded runs: a cluster's components and the messages between them.

The ``show`` module provides the entry points that the book uses. The ``cluster`` module reads a
trace, ``narration`` narrates each step, and ``page`` turns the result into self-contained HTML.
"""
