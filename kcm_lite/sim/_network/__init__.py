"""The addresses that a cloud provider would assign to nodes and load balancers."""
