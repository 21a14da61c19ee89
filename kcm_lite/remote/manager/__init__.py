"""Run the full manager against a real API server. Start with `run`."""
