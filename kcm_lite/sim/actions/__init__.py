"""Changes to a running cluster that take several steps, such as a drain or a Helm upgrade."""
