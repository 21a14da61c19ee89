"""Keep a test's Kubernetes clients away from the user's own clusters."""
