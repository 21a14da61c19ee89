"""Check invariants throughout a run, and compare the final states of runs.

You can use these checks to test your own controllers.

The invariants use some of the controllers' own helpers, such as the matching of a pod failure
policy, so they cannot find a mistake in one of those.
"""
