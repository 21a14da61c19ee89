"""Parsing and validation of user input, such as durations and distributions.

Any module in ``sim`` may import this package.
"""
