"""Analyze a finished run: workload outcomes, blockers and warnings. Start with `results`."""
