"""The plot and the tables of one workload. They need only writes, so any manager will do."""
