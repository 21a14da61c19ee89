"""Time workloads with real containers, and compare them with simulated ones."""
