"""The timed actions of a scenario, such as applying manifests and draining a node."""
