"""Read and write objects as YAML, JSON and protobuf, and check their fields."""
