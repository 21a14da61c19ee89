"""The simulated kubelets, which start, probe, restart and stop containers."""
