"""Say how a workload stands, and what blocks it. Start with `workloads`, and then `blockers`."""
