"""Parsing and validation of user input, such as durations, kind names and manifests.

Any module in ``sim`` may import this package.
"""
