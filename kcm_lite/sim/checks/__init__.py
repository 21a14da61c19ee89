"""Check invariants throughout a run, and compare the final states of runs.

You can use these checks to test your own controllers.
"""
