"""Build, find, read and validate manifests, including those that were exported from a cluster."""
