"""Small helpers that know nothing about Kubernetes, such as writing a file atomically."""
