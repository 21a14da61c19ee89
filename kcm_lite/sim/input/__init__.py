"""Parse and check what users write, such as durations, distributions and field paths.

Any module in ``sim`` may import this package.
"""
